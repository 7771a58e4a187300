package guarantees

import (
	"fmt"
	"strings"

	"sluice/amqp/encoding"
)

// sharedPadding makes the selectors of shared subscriptions too long for their names. The blue one is too long
// to be announced as well, so that its messages travel undecided.
var sharedPadding = map[string]int{"red": 2000, "blue": 4000}

// shortSelectors use a name in quotes, and a range of the index.
var shortSelectors = map[string]string{"red": `"colour" = 'red'`, "blue": "colour LIKE 'bl%'"}

// costlyClause is never true. With costlyProperty it takes 60,000 steps, and little real time.
var (
	costlyClause   = "filler LIKE '%a" + strings.Repeat("_", 1000) + "%' OR "
	costlyProperty = encoding.Map{{Key: "filler", Value: strings.Repeat("a", 60)}}
)

// selectorFor returns a selector for a colour. With longSelectors, those of other receivers are distinct, and a few of
// them make a summary in parts.
func (m *mixed) selectorFor(src *source, colour string) string {
	text := fmt.Sprintf("colour = '%s'", colour)
	switch {
	case m.costlySelectors && src.shared():
		return costlyClause + text
	case m.costlySelectors:
		return fmt.Sprintf("%s%s OR note = '%d'", costlyClause, text, len(m.consumers))
	case !m.longSelectors:
		return shortSelectors[colour]
	case src.shared():
		return fmt.Sprintf("%s OR note = '%s'", text, strings.Repeat("x", sharedPadding[colour]))
	}
	return fmt.Sprintf("%s OR note = '%0*d'", text, pick(m.rng, []int{400, 1500, 2000}), len(m.consumers))
}

// selectorsJoin attaches several receivers to one source with selectors at one router, and a worker to each shared one.
func (m *mixed) selectorsJoin() {
	if len(m.live) == 0 {
		return
	}
	for _, k := range m.kinds {
		chosen := m.rng.IntN(len(k.sources))
		for i := range k.sources {
			switch src, router := &k.sources[i], pick(m.rng, m.live); {
			case src.selectors && src.shared():
				m.addConsumer(router, k, src, false)
			case src.selectors && i == chosen:
				for range 3 {
					m.addConsumer(router, k, src, false)
				}
			}
		}
	}
}
