package deploy

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"
)

const (
	maxQuery   = 200 // bytes; the rest of a query is ignored, because the console searches without a login
	maxTerms   = 8
	maxResults = 10
	maxExcerpt = 40 // words
)

// synonyms maps the stems of words that other products use to the words that this guide uses.
var synonyms = map[string]string{
	"ack": "outcome", "nack": "outcome", "nak": "outcome", "confirm": "outcome", "qos": "credit", "prefetch": "credit",
	"acl": "permission", "rbac": "permission", "account": "tenant", "ssl": "tls", "mtl": "mutual tls", "jwt": "oauth", "oidc": "oauth",
	"dlq": "dead letter", "dlx": "dead letter", "deadletter": "dead letter", "requeue": "retries", "retry": "retries",
	"fifo": "order", "fanout": "broadcast", "pubsub": "topic", "rpc": "request and reply",
	"cluster": "mesh", "leaf": "edge router", "leafnode": "edge router", "shovel": "waypoint", "ha": "failover",
	"standby": "single active", "consumer": "subscriber", "persistence": "durable", "durability": "durable",
	"expiration": "ttl", "dedup": "duplicate", "deduplication": "duplicate", "keepalive": "heartbeat",
	"ui": "console", "docker": "container image", "k8s": "kubernetes", "backup": "back up",
}

// phrases replaces other products' terms of several words with this guide's terms.
var phrases = strings.NewReplacer(" high availability", " failover", " queue group", " shared subscription", " routing key", " exchange",
	" leaf node", " edge router", " message size", " large message", " time to live", " ttl", " exclusive consumer", " single active", " active consumer", " active worker", " pub sub", " topic",
	" active passive", " standby")

var stopWords = strings.Fields("a an and are can do does for how i in is my of on the to what why with")

// A section is the text from one heading to the next.
type section struct {
	title, target        string   // the text and the target of a link to the section
	lines                []string // Markdown
	chapter, head, words string   // the chapter's title, the heading and the text, after normalize
	weight               float64
}

var (
	anyLink     = regexp.MustCompile(`!?\[([^\]]*)\]\([^)]*\)`)
	notInAnchor = regexp.MustCompile(`[^\pL\pN _-]`)
)

var sections = sync.OnceValue(func() (all []*section) {
	for _, c := range Chapters() {
		s := new(section)
		code := false
		for line := range strings.SplitSeq(c.Text, "\n") {
			switch {
			case strings.HasPrefix(line, "```"):
				code = !code
			case code:
				s.lines = append(s.lines, "", "`"+strings.ReplaceAll(line, "`", "'")+"`")
			case strings.HasPrefix(line, "#"):
				s = newSection(c, line)
				all = append(all, s)
			case !strings.HasPrefix(line, "<!--") && !strings.HasPrefix(line, "!["):
				s.lines = append(s.lines, strings.ReplaceAll(line, "**", ""))
			}
		}
	}
	for _, s := range all {
		s.words = normalize(s.text())
	}
	return all
})

func newSection(c Chapter, heading string) *section {
	level, title, _ := strings.Cut(heading, " ")
	s := &section{title: c.Title, target: c.Name + ".md", chapter: normalize(c.Title), head: normalize(title), weight: 1}
	if level != "#" {
		s.title += ": " + title
		s.target += "#" + strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
	}
	if c.Part == "Reference" || c.Name == "upgrades" { // rank the chapters that explain a topic above these
		s.weight = 0.6
	}
	return s
}

func (s *section) text() string { return anyLink.ReplaceAllString(strings.Join(s.lines, "\n"), "$1") }

// normalize returns the words of text in lower case, with a space on both sides of each.
func normalize(text string) string {
	words := strings.FieldsFunc(strings.ToLower(text), func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) })
	return " " + strings.Join(words, " ") + " "
}

// A term lists the substrings of normalized text that count as a match for one word of a query.
type term []string

func newTerm(word string) term {
	for _, suffix := range []string{"ing", "ed", "ies", "es", "s"} {
		if stem, ok := strings.CutSuffix(word, suffix); ok && (len(stem) > 3 || (len(stem) == 3 && suffix == "s")) {
			word = stem
			break
		}
	}
	t := term{word} // a long word also matches within a name, such as idleTimeoutSeconds
	switch {
	case len(word) < 3:
		t[0] = " " + word + " "
	case len(word) < 5:
		t[0] = " " + word
	}
	if synonym := cmp.Or(synonyms[word], synonyms[word+"e"]); synonym != "" {
		t = append(t, " "+synonym)
	}
	return t
}

func (t term) count(text string) (n float64) {
	for _, form := range t {
		n += float64(strings.Count(text, form))
	}
	return n
}

// score rates how well the section matches a query. It is 0 unless the section has all terms. A match in the heading counts
// most, especially if the heading is short. Repeated matches in the text count less and less, relative to the text's length,
// as in BM25.
func (s *section) score(terms []term, phrase string) (sum float64) {
	for _, t := range terms {
		n, head, chapter := t.count(s.words), min(t.count(s.head), 1), min(t.count(s.chapter), 1)
		if n+head+chapter == 0 {
			return 0
		}
		sum += n/(n+1+float64(len(s.words))/2000) + head*(1.5+3/math.Sqrt(float64(len(s.head)))) + chapter/5
	}
	if strings.Contains(s.head, phrase) || strings.Contains(s.words, phrase) { // favour the exact phrase: "order" ranks above "orders"
		sum += 2*float64(len(terms)) - 1.5
	}
	return sum * s.weight
}

var sentenceEnds = strings.NewReplacer("\n\n", "\n", "\n|", "\n", "\n- ", "\n", ".\n", ".\n", ". ", ".\n", "\n", " ", " | ", " – ")

// sentences returns the section's sentences, table rows and lines of code, one on each line. It never splits a code span.
func (s *section) sentences() string {
	parts := strings.Split(s.text(), "`")
	for i, part := range parts {
		if i%2 == 0 {
			parts[i] = sentenceEnds.Replace(part)
		} else {
			parts[i] = strings.ReplaceAll(part, "\n", " ")
		}
	}
	return strings.Join(parts, "`")
}

// excerpt returns the sentence, table row or line of code that matches the most terms. In a tie, it returns the first.
func (s *section) excerpt(terms []term) string {
	best := ""
	most := -1.0
	for sentence := range strings.Lines(s.sentences()) {
		n := 0.0
		words := normalize(sentence)
		for _, t := range terms {
			n += min(t.count(words), 1)
		}
		if n > most && strings.TrimSpace(words) != "" {
			best = strings.Trim(sentence, "|- \n")
			most = n
		}
	}
	words := strings.Fields(best)
	if len(words) > maxExcerpt {
		words = append(words[:maxExcerpt], "…")
	}
	best = strings.Join(words, " ")
	return best + strings.Repeat("`", strings.Count(best, "`")%2)
}

// Search returns a Markdown list of the sections that match query best, or "" if none matches. The result does not quote the
// query, because the query would be interpreted as Markdown.
func Search(query string) string {
	phrase := phrases.Replace(normalize(query[:min(len(query), maxQuery)]))
	var terms []term
	for word := range strings.FieldsSeq(phrase) {
		if len(terms) < maxTerms && !slices.Contains(stopWords, word) {
			terms = append(terms, newTerm(word))
		}
	}
	found, footer := rank(func(s *section) float64 { return s.score(terms, phrase) }), ""
	if len(found) > maxResults {
		footer = fmt.Sprintf("\nThese are the best %d of %d sections. Add a word to narrow the search.\n", maxResults, len(found))
	}
	if len(found) == 0 && strings.Contains(query, " ") { // one word with hyphens may be a misspelt chapter
		found = rank(func(s *section) (sum float64) {
			for _, t := range terms {
				sum += s.score([]term{t}, phrase)
			}
			return sum
		})
		footer = "\nNo section has all the words. These have some of them.\n"
	}
	if len(found) == 0 {
		return ""
	}
	var b strings.Builder
	for _, s := range found[:min(len(found), maxResults)] {
		fmt.Fprintf(&b, "- **[%s](%s)** – %s\n", s.title, s.target, s.excerpt(append(terms, term{phrase})))
	}
	return b.String() + footer
}

// rank returns the sections with a positive score, the best first.
func rank(score func(*section) float64) (found []*section) {
	scores := map[*section]float64{}
	for _, s := range sections() {
		if n := score(s); n > 0 {
			found = append(found, s)
			scores[s] = n
		}
	}
	slices.SortStableFunc(found, func(a, b *section) int { return cmp.Compare(scores[b], scores[a]) })
	return found
}
