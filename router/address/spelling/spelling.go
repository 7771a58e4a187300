package spelling

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"sluice/router/address"
)

// A Translation is the probable intended meaning of an address, in the spelling of sluice.
type Translation struct {
	Share   string // the name of a shared subscription
	Address string
	Why     string // how the router reads the original; empty if nothing was translated

	Topic     bool // the original says that Address is a topic
	Wildcard  bool // it has another product's wildcard
	Scheme    bool // it has topic:// or queue://
	LosesWord bool // the word after the scheme is taken for a host
	List      bool // Address is the first of several
	Options   bool // it ends in ?NAME=VALUE
}

// String returns the source or target to write.
func (t *Translation) String() string {
	if t.Share == "" {
		return t.Address
	}
	return "$share/" + t.Share + "/" + t.Address
}

// Schemes are the prefixes that ActiveMQ puts in front of an address.
var Schemes = [...]string{"topic://", "queue://"}

// unnamed stands in for the missing name of a shared subscription.
const unnamed = "workers"

func form(expression string) *regexp.Regexp { return regexp.MustCompile(`(?s)^` + expression + `$`) }

// shareForms are the shared subscriptions of MQTT brokers, IBM MQ and Solace.
var shareForms = []*regexp.Regexp{
	form(`(?i:[$#]share|\$shared|\$SharedSubscription)/(?P<share>[^/]+)/(?P<address>.+)`),
	form(`(?i:\$shared?):(?P<share>[^/:]+):(?P<address>.+)`),
	form(`(?i:\$shared?)\.(?P<share>[^/.]+)\.(?P<address>.+)`),
	form(`\$(?P<share>queue)/(?P<address>.+)`),
	form(`\$share/(?P<address>[^/]+)`),
}

// topicForms are common as ordinary names too, so they count only if they lead to a topic. Each has a
// marker, which is quicker to search for.
var topicForms = []struct {
	marker string
	form   *regexp.Regexp
	why    string
}{
	{"topic", form(`/?(?:topic/|exchanges?/amq\.topic/|jms\.topic\.)(?P<address>.+)`), "its prefix is part of the name"},
	{"::", form(`(?P<address>.+?)::(?P<share>[^/]+)`), notShared},
	{"VirtualTopic", form(`Consumer\.(?P<share>[^/.]+)\.(?P<address>VirtualTopic\..+)`), notShared},
	{"/Subscriptions/", form(`(?P<address>.+)/Subscriptions/(?P<share>[^/]+)`), notShared},
}

// optionsForm is how ActiveMQ and Artemis take the settings of a link, for queues as for topics.
var optionsForm = form(`(?P<address>[^?]+)\?[\w.-]+=.*`)

const notShared = "it is not a shared subscription"

// Translate translates the source of a receiver. The function isTopic reports whether an address or pattern falls under a
// topic section. If Translate finds nothing with an isTopic that always returns true, it finds nothing with any other
// isTopic either, except for a $share/ that lacks its name.
func Translate(source string, isTopic func(string) bool) Translation {
	t := Translation{Address: source}
	t.share(isTopic)
	t.scheme()
	t.options()
	t.topicForms(isTopic)
	t.wildcards(isTopic)
	return t
}

// TranslateTarget is Translate for a sender, which has neither wildcards nor subscriptions.
func TranslateTarget(target string, isTopic func(string) bool) Translation {
	t := Translation{Address: target}
	t.scheme()
	t.options()
	t.topicForms(isTopic)
	if t.Share != "" {
		return Translation{Address: target}
	}
	return t
}

func (t *Translation) because(why string) { t.Why = cmp.Or(t.Why, why) }

func cut(form *regexp.Regexp, text string) (share, address string, ok bool) {
	m := form.FindStringSubmatch(text)
	if m == nil {
		return "", "", false
	}
	if i := form.SubexpIndex("share"); i > 0 {
		share = m[i]
	}
	return share, m[form.SubexpIndex("address")], true
}

func (t *Translation) share(isTopic func(string) bool) {
	text := strings.TrimPrefix(t.Address, "/")
	if !strings.HasPrefix(text, "$") && !strings.HasPrefix(text, "#") {
		return
	}
	for _, f := range shareForms {
		share, rest, ok := cut(f, text)
		native := strings.HasPrefix(text, "$share/")
		switch {
		case !ok:
			continue
		case share == "", native && !isTopic(rest) && isTopic(share+"/"+rest):
			share = unnamed
			rest = text[len("$share/"):]
			t.because("the name of the shared subscription is missing")
		case !native:
			t.because(notShared)
		}
		t.Share = share
		t.Address = rest
		t.Topic = true
		return
	}
}

func (t *Translation) scheme() {
	for {
		i := slices.IndexFunc(Schemes[:], func(s string) bool {
			return len(t.Address) > len(s) && strings.EqualFold(t.Address[:len(s)], s)
		})
		if i < 0 {
			return
		}
		scheme := t.Address[:len(Schemes[i])]
		rest := t.Address[len(Schemes[i]):]
		if slash := strings.IndexByte(rest, '/'); slash == 0 {
			return // there is no host, and nothing is lost
		} else if slash > 0 {
			t.LosesWord = true
			t.because("the word after " + scheme + " is taken for a host name, and ignored")
		}
		t.because(scheme + " is part of the name")
		t.Address = rest
		t.Scheme = true
		t.Topic = t.Topic || i == 0
	}
}

func (t *Translation) options() {
	if !strings.Contains(t.Address, "?") {
		return
	}
	if _, name, ok := cut(optionsForm, t.Address); ok {
		t.Address = name
		t.Options = true
		t.because("its options are part of the name")
	}
}

func (t *Translation) topicForms(isTopic func(string) bool) {
	for _, f := range topicForms {
		if !strings.Contains(t.Address, f.marker) {
			continue
		}
		if share, rest, ok := cut(f.form, t.Address); ok && isTopic(rest) {
			t.Share = cmp.Or(t.Share, share)
			t.Address = rest
			t.because(f.why)
		}
	}
	if first, others, list := strings.Cut(t.Address, ","); list && isTopic(first) && isTopic(strings.TrimSpace(others)) {
		t.Address = first
		t.List = true
		t.because("it is one name, not a list; use a link for each topic")
	}
}

func (t *Translation) wildcards(isTopic func(string) bool) {
	if !strings.ContainsAny(t.Address, "+>*") {
		return
	}
	var pattern strings.Builder
	underTopic := isTopic(t.Address)
	for rest := t.Address; rest != ""; {
		end := strings.IndexAny(rest, "./")
		if end < 0 {
			end = len(rest)
		}
		word := rest[:end]
		last := end == len(rest)
		switch {
		case word == "+":
			t.because("+ is not a wildcard")
			t.Wildcard = true
			word = address.AnyToken
		case last && (word == ">" || word == "**"):
			t.because(word + " is not a wildcard")
			t.Wildcard = true
			word = address.AnyTokens
		case underTopic && word != address.AnyToken && strings.Contains(word, address.AnyToken):
			t.because("* is a wildcard only as a whole word")
			t.Wildcard = true
			word = address.AnyToken
		}
		next := min(end+1, len(rest))
		pattern.WriteString(word + rest[end:next])
		rest = rest[next:]
	}
	t.Address = pattern.String()
}
