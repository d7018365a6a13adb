package unapplied

import (
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/qmgr/hosted"
)

var (
	readByListener = []string{"IPADDR", "PORT", "BACKLOG"}
	readByService  = []string{"SERVTYPE", "STARTCMD", "STARTARG", "STDOUT", "STDERR"}
)

// PortCloses is the Interrupts of something that must close its port in order to bind it again.
const PortCloses = "its port closes for a moment"

// Listeners is the Source of the LISTENER objects. A listener follows the one whose port it is to take.
func Listeners(c *Catalog) (runs []Run) {
	for _, reading := range hostedReadings(c, objdef.ClassListener, readByListener) {
		reading.Normal = hosted.NormalValue
		run := Run{Key: KeyOf(reading.Then), Read: []Reading{reading}}
		if hosted.SamePort(reading.Then, reading.Now) {
			run.Interrupts = PortCloses
		}
		runs = append(runs, run)
	}
	return inOrderOfPorts(runs)
}

// inOrderOfPorts sorts the runs of listeners. Those that exchange their ports come last, and cannot bind.
func inOrderOfPorts(waiting []Run) (ordered []Run) {
	isFree := func(run Run) bool {
		return !slices.ContainsFunc(waiting, func(other Run) bool {
			return other.Key != run.Key && hosted.SamePort(other.Read[0].Then, run.Read[0].Now)
		})
	}
	for {
		next := slices.IndexFunc(waiting, isFree)
		if next < 0 {
			return append(ordered, waiting...)
		}
		ordered = append(ordered, waiting[next])
		waiting = slices.Delete(waiting, next, next+1)
	}
}

// Services is the Source of the SERVICE objects whose programs are running.
func Services(c *Catalog) (runs []Run) {
	for _, reading := range hostedReadings(c, objdef.ClassService, readByService) {
		reading.Private = true // arguments can have passwords
		runs = append(runs, Run{Key: KeyOf(reading.Then), Read: []Reading{reading}, Interrupts: "its program ends"})
	}
	return runs
}

// hostedReadings returns those of the running listeners or services whose definitions have been replaced.
func hostedReadings(c *Catalog, class objdef.Class, keywords []string) (readings []Reading) {
	for _, o := range c.Live.List("*", class) {
		status, _ := o.RunStatus()
		if status.StartedWith == nil {
			continue
		}
		reading := c.Reading(status.StartedWith, keywords)
		if reading.Now != nil && reading.Now != reading.Then {
			readings = append(readings, reading)
		}
	}
	return readings
}
