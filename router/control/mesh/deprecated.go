package mesh

// ByNumber returns the route to the router with a number, or nil.
//
// Deprecated: Search Routers.
func (r *Routes) ByNumber(n int) *Route {
	for i := range r.Routers {
		if r.Routers[i].Number == n {
			return &r.Routers[i]
		}
	}
	return nil
}
