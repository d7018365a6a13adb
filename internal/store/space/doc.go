// Package space decides whether the store may use more of its disk. It has one rule: work is admitted only if the disk can hold it,
// everything that has been promised already, and the headroom of the work that must outlast it.
//
// A Ledger has no lock, clock or I/O. The caller measures the disk and serializes all calls. A copy of a Ledger is a consistent view.
//
// # Promises
//
// Accepted work needs more space later:
//
//   - The next checkpoint copies headers, short bodies and table entries from the log to the state file.
//   - The next stop saves the NPMCLASS(HIGH) messages.
//   - Removing a message writes to the log.
//
// Each promise is met first from the space that is allocated for it, such as the free pages of the state file, and then from the disk.
//
// Log that is retained for a replica or a recovery group ranks below all of these. It is given up when work would be refused
// that its space can admit, or when the ledger is Starved.
//
// # Classes
//
// As the disk fills, Low becomes true, and then the classes are refused in this order:
//
//	Class     Work                                     Leaves free
//	Producer  adds more than it frees                  four margins, and space to reply to the longest message
//	Consumer  frees about as much as it adds, or more  one margin
//	Command   a small change to a definition           half a margin
//	Stop      saves or restores messages               nothing
//
// The margin is 1/64 of the disk, between 64 KiB and 16 MiB. Work that only removes data does not ask: it may always use the reserve.
//
// # Measurements and costs
//
// Measuring takes system calls, so the ledger estimates between two measurements. Charge adds the Cost of admitted work. Settle says
// that the work has ended, so that a measurement that begins afterwards includes it:
//
//	if ledger.Check(class, cost) == nil {
//		ledger.Charge(cost)
//		write()
//		ledger.Settle(cost)
//	}
//
//	settled := ledger.Settled()
//	ledger.Measure(measure(), settled)
//
// The estimate never falls, so the caller measures again before it believes a refusal.
package space
