// Package soak holds the test that "make soak" runs. Each message takes this path while all queue managers but HUB are
// killed in random order:
//
//	producer on HUB
//	sender channels to EDGE and back
//	cluster queue BOOKING.IN on HUB, QM1 or QM2
//	the four-leg aggregation of examples/aggregation
//	shared queue ITINERARIES, from which any of the three takes it
//	cluster queue RESULTS on HUB, and the consumer
//
// Every booking must give exactly one complete itinerary, and the memory, goroutines and descriptors of HUB must not
// grow. QMGRD_SEED changes the order of the kills.
package soak
