package mq_test

import (
	"context"
	"reflect"
	"testing"

	"github.com/qmgrd/qmgrd/mq"
	"github.com/qmgrd/qmgrd/mq/mqtest"
)

func TestEveryCallOfAClosedConnectionReturnsAnError(t *testing.T) {
	ctx := t.Context()
	c := mqtest.Start(t, "DEFINE QLOCAL(Q)").Connect(t)
	q, openErr := c.Open(ctx, "Q", mq.Output|mq.InputShared)
	topic, topicErr := c.OpenTopic(ctx, "t")
	sub, subErr := c.Subscribe(ctx, mq.SubOptions{Topic: "t"})
	if openErr != nil || topicErr != nil || subErr != nil {
		t.Fatal(openErr, topicErr, subErr)
	}
	c.Close()
	samples := map[reflect.Type]any{reflect.TypeFor[context.Context](): ctx, reflect.TypeFor[*mq.Message](): mq.NewMessage(nil),
		reflect.TypeFor[[]mq.Selector](): mq.Selector(3)}
	failures := 0
	for _, object := range []any{c, q, topic, sub} {
		for method, fn := range reflect.ValueOf(object).Methods() {
			if method.Name == "EndWait" { // only tests have it
				continue
			}
			var args []reflect.Value
			for in := range fn.Type().Ins() {
				arg := reflect.Zero(in)
				if sample, ok := samples[in]; ok {
					arg = reflect.ValueOf(sample)
				}
				args = append(args, arg)
			}
			for _, result := range fn.Call(args) {
				switch err := result.Interface().(type) {
				case *mq.Error:
					failures++
				case error:
					t.Errorf("%T.%s returns a %T", object, method.Name, err)
				}
			}
		}
	}
	if failures < 25 {
		t.Errorf("only %d calls have failed", failures)
	}
}
