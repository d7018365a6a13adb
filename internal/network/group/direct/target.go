package direct

// View is what a target knows of its group when it judges a frame.
type View struct {
	Member, Run string
	Revision    int64
	Mode        Mode
	SenderFence int64 // 0 if the sender is not active
	Cut         int64 // the revision of the sender's last cut
	Copies      bool  // the group holds copies of a frame from the sender
	Readers     bool  // an application has the transmission queue open for input
	Confirmed   bool  // the member's lease is sure to last for a while
}

// Verdict is what a target does with a frame.
type Verdict int

// The verdicts.
const (
	Refuse Verdict = iota
	Wait           // for the view to advance
	Accept
)

// Admit judges a frame. The target must ask both before it delivers its backlog and as it begins the frame's commit.
func (v View) Admit(h Header) Verdict {
	switch {
	case h.Target != v.Member, h.Run != v.Run, !v.Confirmed:
		return Refuse
	case v.Revision < h.Revision: // the group may hold earlier messages from the sender
		return Wait
	case v.Cut > h.Revision: // the sender has given the frame up
		return Refuse
	case v.SenderFence != h.Fence, h.Fence == 0: // a cut ends with its sender's lease
		return Refuse
	case v.Copies: // they need the receipt that this frame would replace
		return Refuse
	case v.Mode == Off, v.Readers:
		return Refuse
	}
	return Accept
}
