package daemon

import "github.com/qmgrd/qmgrd/internal/admin/monitor"

// addMonitor adds the resource publications under $SYS/MQ/INFO.
func addMonitor(f *features) error {
	metadata, err := monitor.Metadata(f.options.Name)
	f.options.Retained = append(f.options.Retained, metadata...)
	f.options.Components = append(f.options.Components, &monitor.Publisher{})
	return err
}
