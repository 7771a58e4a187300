package spelling

import "testing"

func TestIsTypo(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{"orders", "ordres"}: true, {"orders", "order"}: true, {"orders", "oders"}: true, {"orders", "Orders"}: true,
		{"orders", "ordars"}: true, {"orders", "ordesr"}: true,
		{"orders", "orders"}: false, {"orders", "odrres"}: false, {"hall1", "hall2"}: false, {"hall1", "hall12"}: false,
		{"zone-a", "zone-b"}: false, {"eu", "us"}: false, {"", "a"}: false, {"orders", "orde"}: false,
	} {
		if IsTypo(pair[0], pair[1]) != want || IsTypo(pair[1], pair[0]) != want {
			t.Errorf("%q: want %v", pair, want)
		}
	}
}
