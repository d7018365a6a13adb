package esql

import "time"

// localZone is the time zone of a run. Times and offsets are in microseconds. A nil localZone is GMT at the start of 1970.
type localZone struct {
	location *time.Location
	now      int64 // the start of the run, as a local TIMESTAMP
	offset   int64 // from GMT, at the start of the run
}

func zoneAt(now time.Time) localZone {
	_, seconds := now.Zone()
	offset := int64(seconds) * usSecond
	return localZone{now.Location(), now.UnixMicro() + offset, offset}
}

// current returns the start of the run, in local time or in GMT.
func (z *localZone) current(gmt bool) int64 {
	switch {
	case z == nil:
		return 0
	case gmt:
		return z.now - z.offset
	}
	return z.now
}

// today returns the midnight that began the run's day, in local time or in GMT.
func (z *localZone) today(gmt bool) int64 { return floorDiv(z.current(gmt), usDay) * usDay }

// offsetOf returns the local offset that applies to a datetime. A time without a date has the current offset.
func (z *localZone) offsetOf(k Kind, us int64) int64 {
	switch {
	case z == nil:
		return 0
	case k == Time || k == GMTTime:
		return z.offset
	case k == GMTTimestamp:
		return z.offsetAt(us)
	case us > z.now-usHour && us < z.now+usHour && z.offsetAt(us-z.offset) == z.offset:
		return z.offset // CURRENT_TIMESTAMP keeps its meaning in the hour that occurs twice
	}
	if after := z.offsetAt(us + usDay); z.offsetAt(us-after) == after { // a time that occurs twice means the second
		return after
	}
	return z.offsetAt(us - usDay)
}

// offsetAt returns the offset at an instant in GMT. It drops the seconds of historical offsets, which no pattern can write.
func (z *localZone) offsetAt(gmt int64) int64 {
	_, seconds := time.UnixMicro(gmt).In(z.location).Zone()
	return int64(seconds/60) * usMinute
}
