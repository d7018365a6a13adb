package distpub_test

import (
	"testing"

	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/mqi/msghead"
	"github.com/qmgrd/qmgrd/internal/mqsc/objdef"
	"github.com/qmgrd/qmgrd/internal/pubsub"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

func FuzzDecodePublication(f *testing.F) {
	head := msghead.Head{MD: mqi.DefaultMD()}
	head.MD.Priority, head.MD.Persistence = 4, mqi.MQPER_PERSISTENT
	encode := func(topic string) []byte {
		return append(objdef.AppendText(objdef.AppendText([]byte{1, 9}, topic), string(msghead.Encode(&head))), "body"...)
	}
	_, err := qmgr.DecodePublication(encode("N/1"))
	must(f, err)
	f.Add(encode("N/1"))
	f.Add(encode(pubsub.AdminTopic))
	f.Fuzz(func(t *testing.T, data []byte) {
		if p, err := qmgr.DecodePublication(data); err == nil && (p.Topic == "" || pubsub.IsAdminTopic(p.Topic)) {
			t.Fatalf("accepted topic %q", p.Topic)
		}
	})
}
