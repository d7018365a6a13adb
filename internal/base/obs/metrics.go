package obs

// Sample is one figure at one moment: its metric's name, help text and labels, and the value.
type Sample struct {
	Name, Help string
	Counter    bool // rises only; otherwise a gauge
	Labels     []string
	Values     []string
	Value      float64

	// Buckets makes the sample a histogram of Count observations, whose sum is Value. It has the number of those up to each bound.
	Buckets map[float64]uint64
	Count   uint64
}

// Source gives the figures of a part of the manager. It is asked at each scrape and must not wait.
type Source func(emit func(Sample))
