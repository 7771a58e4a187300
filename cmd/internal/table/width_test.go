package table

import "testing"

func TestWidth(t *testing.T) {
	for text, want := range map[string]int{
		"orders": 6, "über": 4, "очередь": 7, "…": 1,
		"サーバー": 8, "ｻｰﾊﾞｰ": 5, "名前": 4, "큐": 2, "Ａ１": 4, "、": 2,
		"✅": 2, "🚀": 2, "✓": 1,
		"e\u0301": 1, "ハ\u3099": 2, "1\u20e3": 1, "a\u200db": 2,
		Wrong("✅"): 2,
	} {
		if got := Width(text); got != want {
			t.Errorf("Width(%q) = %d, want %d", text, got, want)
		}
	}
}

func TestWideSymbols(t *testing.T) {
	for c, want := range map[rune]int{
		0x1F2FF: 1, 0x1F300: 2, 0x1FAF8: 2, 0x1FB00: 1, // emoji
		0xFF00: 1, 0xFF01: 2, 0xFF60: 2, 0xFF61: 1, // fullwidth forms
		0x2FEF: 1, 0x3000: 2, 0x303E: 2, 0x3040: 1, // CJK punctuation
	} {
		if got := cells(c); got != want {
			t.Errorf("%U takes %d cells, want %d", c, got, want)
		}
	}
}

func TestLineHasAtLeastOneCharacter(t *testing.T) {
	for width, want := range map[int]int{1: 3, 2: 3, 4: 6} {
		if got := overflow("日本語", width); got != want {
			t.Errorf("width %d: the line ends at byte %d, want %d", width, got, want)
		}
	}
}

func TestNarrowCellsAreCutAtTheEnd(t *testing.T) {
	for width, want := range map[int]string{3: "ab…", 4: "ab…f", 6: "abcdef"} {
		if got := elide("abcdef", width); got != want {
			t.Errorf("width %d: got %q, want %q", width, got, want)
		}
	}
}
