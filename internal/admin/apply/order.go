package apply

import "slices"

// effect is what one step would do to access, compared with the present state and with the goal.
type effect struct {
	gives      bool // access that somebody does not have now
	takes      bool // access that the goal does not give
	oversteps  bool // it gives access that the goal does not give
	interrupts bool // it takes access that the goal gives again
}

func (e effect) isHarmless() bool { return !e.oversteps && !e.interrupts }
func (e effect) isSafe() bool     { return !e.oversteps }

// takeAll offers the steps to take until it accepts no more, and returns the others. One step can make another acceptable.
func takeAll[T any](pending []T, take func(T) bool) []T {
	for before := -1; before != len(pending); {
		before = len(pending)
		var rest []T
		for _, next := range pending {
			if !take(next) {
				rest = append(rest, next)
			}
		}
		pending = rest
	}
	return pending
}

// takeSafely takes the steps in an order in which none oversteps, and as few as possible interrupt. It returns those that have no place.
func takeSafely[T any](pending []T, effectOf func(T) effect, take func(T)) []T {
	for {
		pending = takeAll(pending, func(next T) bool {
			harmless := effectOf(next).isHarmless()
			if harmless {
				take(next)
			}
			return harmless
		})
		i := slices.IndexFunc(pending, func(next T) bool { return effectOf(next).isSafe() })
		if i < 0 {
			return pending
		}
		take(pending[i])
		pending = slices.Delete(pending, i, i+1)
	}
}

const noSafeOrder = "in every order that was tried, somebody would for a moment have access that neither the old nor the new " +
	"definitions give; apply the restriction first, on its own"
