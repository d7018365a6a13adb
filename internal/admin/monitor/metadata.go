package monitor

import (
	"maps"
	"slices"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Metadata returns the publications that describe the classes, types and elements, for qmgr.Options.Retained.
func Metadata(manager string) ([]qmgr.SystemPublication, error) {
	byTopic := map[string][]mqi.CFParam{}
	classes := resourceTopic(manager, "METADATA", "CLASSES")
	for c, class := range resourceClasses {
		classID := mqi.CFInt(mqi.MQIAMO_MONITOR_CLASS, int32(c))
		types := resourceTopic(manager, "METADATA", class.name, "TYPES")
		byTopic[classes] = append(byTopic[classes], mqi.CFGroup(mqi.MQGACF_MONITOR_CLASS, classID,
			mqi.CFInt(mqi.MQIAMO_MONITOR_FLAGS, int32(oneIf(class.perQueue))*mqi.MQIAMO_MONITOR_FLAGS_OBJNAME),
			mqi.CFString(mqi.MQCAMO_MONITOR_CLASS, class.name), mqi.CFString(mqi.MQCAMO_MONITOR_DESC, class.description),
			mqi.CFString(mqi.MQCA_TOPIC_STRING, types)))
		byTopic[types] = []mqi.CFParam{classID}
		for t, typ := range class.types {
			typeID := mqi.CFInt(mqi.MQIAMO_MONITOR_TYPE, int32(t))
			elements := resourceTopic(manager, "METADATA", class.name, typ.name)
			byTopic[types] = append(byTopic[types], mqi.CFGroup(mqi.MQGACF_MONITOR_TYPE, typeID,
				mqi.CFString(mqi.MQCAMO_MONITOR_TYPE, typ.name), mqi.CFString(mqi.MQCAMO_MONITOR_DESC, typ.description),
				mqi.CFString(mqi.MQCA_TOPIC_STRING, elements)))
			data := mqi.CFString(mqi.MQCA_TOPIC_STRING, class.dataTopic(manager, "%s", typ.name))
			// Some exporters keep only the elements that precede the topic.
			byTopic[elements] = slices.Concat([]mqi.CFParam{classID, typeID}, describeElements(typ.elements), []mqi.CFParam{data})
		}
	}
	var all []qmgr.SystemPublication
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		p, err := publication(manager, topic, byTopic[topic])
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

func describeElements(elements []element) []mqi.CFParam {
	groups := make([]mqi.CFParam, len(elements))
	for i, e := range elements {
		groups[i] = mqi.CFGroup(mqi.MQGACF_MONITOR_ELEMENT, mqi.CFInt(mqi.MQIAMO_MONITOR_ELEMENT, int32(i)),
			mqi.CFInt(mqi.MQIAMO_MONITOR_DATATYPE, e.unit), mqi.CFString(mqi.MQCAMO_MONITOR_DESC, e.description))
	}
	return groups
}
