package links

import (
	"slices"
	"testing"

	"sluice/amqp/encoding"
	"sluice/amqp/frames"
)

func decodedProbes(properties []byte) (all []Probe) {
	decodeProbes(&frames.Flow{Properties: properties}, func(p Probe) { all = append(all, p) })
	return all
}

func encodedProbes(probes ...Probe) []byte {
	b, properties := encoding.BeginMap(nil)
	b, list := encoding.BeginList(encoding.AppendSymbol(b, propProbes))
	for _, p := range probes {
		b = p.append(b)
	}
	return encoding.EndMap(encoding.EndList(b, list, probeFields*len(probes)), properties, 2)
}

func FuzzDecodeProbes(f *testing.F) {
	seeds := []Probe{{}, {probeKey: probeKey{1 << 63, 7}, choices: 3, lacksLinks: true, to: "orders"}}
	if got := decodedProbes(encodedProbes(seeds...)); !slices.Equal(got, seeds) {
		f.Fatalf("got %v, want %v", got, seeds)
	}
	f.Add(encodedProbes(seeds...))
	f.Fuzz(func(t *testing.T, properties []byte) {
		probes := decodedProbes(properties)
		if again := decodedProbes(encodedProbes(probes...)); !slices.Equal(again, probes) {
			t.Errorf("%v became %v", probes, again)
		}
	})
}
