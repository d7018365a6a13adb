// Package sim tests whole networks of queue managers in virtual time, while faults occur and operators change them.
//
// A seed gives a plan: a shape, and steps that each send messages and start one operation. A world runs the plan under
// testing/synctest. The oracle then lists every violation of the guarantees, and only an entry in the table of excuses or in the
// table of known faults keeps one from failing the test. See docs/internals/testing.md.
package sim
