package enroll

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestTokenInText(t *testing.T) {
	token := sampleToken
	token.secret = [16]byte{0, 0xfb, 0xef, 0xbe, 0xff, 0xff, 0xff} // encoded with hyphens and underscores
	text := token.Encode()
	if !strings.Contains(text, "--") || !strings.Contains(text, "_") {
		t.Fatal(text)
	}
	wrap := func(width int, between string) string {
		var lines []string
		for line := range slices.Chunk([]byte(text), width) {
			lines = append(lines, string(line))
		}
		return strings.Join(lines, between)
	}
	for name, pasted := range map[string]string{
		"output of invite":  "Keep it secret, and run \"sluice mesh join TOKEN\" at that site.\n" + text + "\n",
		"reply":             "> > " + wrap(60, "\r\n> > "),
		"signature":         text + "\n\n-- \nOperations\n",
		"sentence":          "The token is " + text + ". It begins with sluice1. and expires soon.",
		"capitalised":       "S" + text[1:],
		"quoted-printable":  wrap(75, "=\r\n"),
		"wrapped in prefix": wrap(5, "\n"),
		"Markdown":          "**" + strings.ReplaceAll(text, "_", `\_`) + "**",
		"autocorrected":     strings.ReplaceAll(text, "--", "\u2014"),
		"soft hyphens":      wrap(30, "\u00ad"),
		"HTML":              "<p><code>" + text + "</code></p>",
		"JSON":              `{"token":"` + text + `"}`,
		"command":           "$ sluice mesh join " + text + " --dir rome",
		"quoted again":      text + "\n\n> " + wrap(60, "\n> "),
		"after a preview":   text[:30] + "…\n" + text,
	} {
		if got, err := ParseToken(pasted); err != nil || got != token {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
	for pasted, want := range map[string]error{
		"":                                  errNoToken,
		"sluice2.AAAA":                      errNoToken,
		text[:len(text)-1] + "\nRegards":    errDamagedToken,
		text + "\n" + sampleToken.Encode():  errSeveralTokens,
		text + strings.Repeat(" x", 40_000): errLongText,
	} {
		if _, err := ParseToken(pasted); !errors.Is(err, want) {
			t.Errorf("%.40q: %v, want %v", pasted, err, want)
		}
	}
}
