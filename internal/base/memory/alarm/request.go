package alarm

import "github.com/qmgrd/qmgrd/internal/base/memory/membudget"

// stepsPerCheck is the length of a request that is never refused, because it may be the remedy.
const stepsPerCheck = 32

// Request watches a long request, such as a deployment. It is not safe for concurrent use.
type Request struct {
	alarm *Alarm
	work  Work
	steps int
	err   error
}

// Watch returns a Request that ends when the work is refused.
func (a *Alarm) Watch(work Work) Request { return Request{alarm: a, work: work} }

// Remeasure is for a request that has just dropped much memory, and whose next step must not be refused because of it.
// The memory returns to the system, where another process of the cgroup may need it.
func (a *Alarm) Remeasure() {
	r := a.Last()
	if (r.Level != Normal || r.Limited && membudget.Held() > r.Limit/3) && a.Collect != nil {
		a.Collect()
	}
}

// Check is called before each step. It fails if the request must end, and then every later call fails too.
func (r *Request) Check() error {
	r.steps++
	if r.steps%stepsPerCheck == 0 && r.err == nil && r.alarm != nil {
		if r.alarm.Brake != nil {
			r.alarm.Brake()
		}
		r.err = r.alarm.Check(r.work)
	}
	return r.err
}
