package channel

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime/debug"

	"github.com/qmgrd/qmgrd/internal/base/obs"
	"github.com/qmgrd/qmgrd/internal/mqi"
	"github.com/qmgrd/qmgrd/internal/network/channel/frame"
	"github.com/qmgrd/qmgrd/internal/wire"
)

// kind is a reason for a channel to end.
type kind struct {
	id     string
	code   wire.Code // sent to the partner; 0 if the connection is unusable
	rc     mqi.RC    // of a command that fails for this reason
	remedy string    // blank for a normal end
}

var (
	endedNormally = &kind{"AMQ9001I", 0, mqi.MQRCCF_CHANNEL_CLOSED, ""}
	shutDown      = &kind{"AMQ9001I", wire.CodeQMTerminating, mqi.MQRC_Q_MGR_STOPPING, ""}
	stoppedByUser = &kind{"AMQ9528I", wire.CodeUserClosed, mqi.MQRCCF_CHANNEL_CLOSED, ""}
	idleTooLong   = &kind{"AMQ9545I", frame.CodeDisconnect, mqi.MQRCCF_CHANNEL_CLOSED, ""}

	unreachable       = &kind{"AMQ9202E", 0, mqi.MQRCCF_HOST_NOT_AVAILABLE, "Check CONNAME, and that the partner and its listener are running"}
	badAddress        = &kind{"AMQ9203E", wire.CodeChannelUnavailable, mqi.MQRCCF_CONFIGURATION_ERROR, "Use TRPTYPE(TCP) and write addresses as host(port)"}
	connectionLost    = &kind{"AMQ9208E", 0, mqi.MQRCCF_RECEIVE_FAILED, "Check the network and the partner's error log"}
	connectionClosed  = &kind{"AMQ9209E", 0, mqi.MQRCCF_CONNECTION_CLOSED, "Check the network and the partner's error log"}
	timedOut          = &kind{"AMQ9259E", 0, mqi.MQRCCF_RECEIVE_FAILED, "Check the network, firewall timeouts and HBINT"}
	wrongType         = &kind{"AMQ9502E", wire.CodeWrongType, mqi.MQRCCF_CHANNEL_TYPE_ERROR, "Pair SDR or SVR with RCVR or RQSTR, and CLUSSDR with CLUSRCVR"}
	negotiationFailed = &kind{"AMQ9503E", wire.CodeNegotiation, mqi.MQRCCF_BIND_FAILED, "Compare the definitions at both ends"}
	foreignPartner    = &kind{"AMQ9503E", wire.CodeNegotiation, mqi.MQRCCF_BIND_FAILED,
		"Channels to other products are untested; to try one, set ForeignPartners=YES in the Channels stanza of qm.ini"}
	protocolError = &kind{"AMQ9504E", wire.CodeInvalidData, mqi.MQRCCF_RECEIVED_DATA_ERROR, "Check that the partner is a queue manager's message channel"}
	wrapDiffers   = &kind{"AMQ9505E", frame.CodeSeqWrap, mqi.MQRCCF_BIND_FAILED, "Set the same SEQWRAP at both ends"}
	stillInDoubt  = &kind{"AMQ9507E", wire.CodeGeneral, mqi.MQRCCF_CHANNEL_INDOUBT,
		"Reconnect to the original partner, or compare DISPLAY CHSTATUS SAVED at both ends and use RESOLVE CHANNEL"}
	doubtAfterRestore = &kind{"AMQ9507E", wire.CodeGeneral, mqi.MQRCCF_CHANNEL_INDOUBT,
		"At the old site of a forced switch, only run qmgrd recovery rejoin. Elsewhere stop the channel, use RESOLVE CHANNEL with that action, " +
			"and then RESET CHANNEL and START CHANNEL"}
	openFailed      = &kind{"AMQ9509E", wire.CodeChannelUnavailable, mqi.MQRCCF_MQOPEN_FAILED, "Check that XMITQ exists and that nothing else has it open for input"}
	putFailed       = &kind{"AMQ9511E", frame.CodeBatchFailed, mqi.MQRCCF_MQPUT_FAILED, "Remove the cause, or provide a dead-letter queue (DEADQ and USEDLQ)"}
	inUse           = &kind{"AMQ9514E", frame.CodeInUse, mqi.MQRCCF_CHANNEL_IN_USE, "Stop the other instance, or see AdoptNewMCA in qm.ini"}
	undefined       = &kind{"AMQ9519E", wire.CodeNoChannel, mqi.MQRCCF_CHANNEL_NOT_FOUND, "Define the channel with the same name at both ends"}
	sequenceError   = &kind{"AMQ9526E", frame.CodeSequence, mqi.MQRCCF_BIND_FAILED, "If one end was re-created or restored, use RESET CHANNEL on the sender, unless that is the old site of a forced switch"}
	notXmitQ        = &kind{"AMQ9531E", wire.CodeChannelUnavailable, mqi.MQRCCF_NOT_XMIT_Q, "Give the queue USAGE(XMITQ), or name another in XMITQ"}
	disabled        = &kind{"AMQ9534E", wire.CodeChannelUnavailable, mqi.MQRCCF_CHANNEL_DISABLED, "Use START CHANNEL"}
	exitNamed       = &kind{"AMQ9535E", wire.CodeChannelUnavailable, mqi.MQRCCF_USER_EXIT_NOT_AVAILABLE, "Clear the attribute; TLS and CHLAUTH can replace a security exit"}
	getInhibited    = &kind{"AMQ9549E", wire.CodeChannelUnavailable, mqi.MQRCCF_MQGET_FAILED, "Set GET(ENABLED) on the transmission queue, and TRIGGER if it is to start the channel"}
	notAuthorized   = &kind{"AMQ9557E", wire.CodeSecurity, mqi.MQRC_NOT_AUTHORIZED, "Grant the channel's user CONNECT and SETALL on the queue manager"}
	tlsCipher       = &kind{"AMQ9631E", wire.CodeCipherSpec, mqi.MQRCCF_BIND_FAILED, "Set the same SSLCIPH at both ends"}
	tlsFailed       = &kind{"AMQ9633E", 0, mqi.MQRCCF_BIND_FAILED, "Check SSLCIPH, and that each end trusts the other's certificate"}
	tlsPeerName     = &kind{"AMQ9636E", wire.CodePeerName, mqi.MQRCCF_BIND_FAILED, "Correct SSLPEER or the certificate"}
	tlsNoCert       = &kind{"AMQ9637E", wire.CodeClientCertificate, mqi.MQRCCF_BIND_FAILED, "Give the caller a certificate, or set SSLCAUTH(OPTIONAL)"}
	blocked         = &kind{"AMQ9777E", wire.CodeSecurity, mqi.MQRC_NOT_AUTHORIZED, "Review the rules with DISPLAY CHLAUTH MATCH(RUNCHECK)"}
	template        = &kind{"AMQ9777E", wire.CodeSecurity, mqi.MQRC_NOT_AUTHORIZED, "Define a channel with another name"}
	endedAbnormally = &kind{"AMQ9999E", wire.CodeGeneral, mqi.MQRCCF_COMMAND_FAILED, "See the preceding entries in the error logs of both ends"}

	batchRefused       = &kind{"AMQ9506E", 0, putFailed.rc, "On the partner, remove the cause or provide a dead-letter queue"}
	partnerUnavailable = &kind{"AMQ9558E", 0, mqi.MQRC_CHANNEL_NOT_AVAILABLE, "Follow the entry for this channel in the partner's error log"}
)

// reported maps the status codes that a partner sends to kinds.
var reported = map[wire.Code]*kind{
	frame.CodeBatchFailed:       batchRefused,
	wire.CodeNoChannel:          {"AMQ9520E", 0, undefined.rc, undefined.remedy},
	wire.CodeInvalidData:        {"AMQ9523E", 0, protocolError.rc, protocolError.remedy},
	wire.CodeQMTerminating:      {"AMQ9524E", 0, mqi.MQRCCF_REMOTE_QM_TERMINATING, "Once the partner runs, use START CHANNEL"},
	wire.CodeWrongType:          {"AMQ9547E", 0, wrongType.rc, wrongType.remedy},
	wire.CodeChannelUnavailable: partnerUnavailable,
	wire.CodeUserClosed:         partnerUnavailable,
	wire.CodeSecurity:           partnerUnavailable,
	wire.CodeNegotiation:        negotiationFailed,
	wire.CodeCipherSpec:         tlsCipher,
	wire.CodePeerName:           tlsPeerName,
	wire.CodeClientCertificate:  tlsNoCert,
	frame.CodeSeqWrap:           wrapDiffers,
	frame.CodeSequence:          sequenceError,
	frame.CodeInUse:             inUse,
}

var (
	errShutdown = shutDown.because("the queue manager is ending")
	errStopped  = stoppedByUser.because("it was stopped by a command")
	errAdopted  = endedNormally.because("a new connection replaced it")
)

// failure is why a channel ended, normally or not.
type failure struct {
	*kind
	cause   string
	remote  bool        // the partner reported it
	drains  bool        // the partner delivers the fast messages that were sent
	refused frame.LUWID // the batch that the partner backed out
}

func (f *failure) Error() string { return f.cause }

// Remedy says what an administrator can do.
func (f *failure) Remedy() string { return f.remedy }

func (f *failure) normal() bool { return f.remedy == "" }

func (k *kind) because(format string, a ...any) *failure {
	return &failure{kind: k, cause: fmt.Sprintf(format, a...)}
}

func unexpected(f *frame.Frame) error { return protocolError.because("unexpected %v", f.Type) }

// maxPartnerText limits the characters of a partner's explanation that reach the log.
const maxPartnerText = 500

// refusals explains the statuses that a partner sends without a text, because it has not yet admitted the caller.
var refusals = map[wire.Code]string{
	wire.CodeNoChannel:         "the partner has no channel of that name",
	wire.CodeWrongType:         "the partner's channel is of another type",
	wire.CodeSecurity:          "the partner denies access",
	wire.CodeCipherSpec:        "the connection does not match the partner's SSLCIPH",
	wire.CodePeerName:          "the certificate does not match the partner's SSLPEER",
	wire.CodeClientCertificate: "the partner requires a certificate",
	wire.CodeQMTerminating:     "the partner is ending",
}

// partnerFailure interprets the status with which a partner ended the channel.
func partnerFailure(f *frame.Frame, sending bool) *failure {
	k := cmp.Or(reported[f.Code], endedAbnormally)
	if !sending && f.Flags&wire.FlagError == 0 {
		k = endedNormally
	}
	cause := cmp.Or(refusals[f.Code], fmt.Sprintf("the partner ended it with status %d", f.Code))
	if len(f.Data) > 0 {
		cause = fmt.Sprintf("the partner reports %.*q", maxPartnerText, f.Data)
	}
	return &failure{kind: k, cause: cause, remote: true, drains: f.Number == frame.Draining, refused: f.LUWID}
}

// classify turns any error into a failure.
func classify(err error) *failure {
	var f *failure
	var op *net.OpError
	switch {
	case errors.As(err, &f):
		return f
	case errors.Is(err, frame.ErrMalformed):
		return protocolError.because("%v", err)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return timedOut.because("the partner did not respond in time")
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return connectionClosed.because("the connection was closed")
	case errors.As(err, &op) && op.Op == "remote error": // a TLS alert
		return tlsFailed.because("%v", err)
	case op != nil:
		return connectionLost.because("%v", err)
	}
	return endedAbnormally.because("%v", err)
}

// guard confines a panic to one channel.
func (e *Engine) guard(fn func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			e.log.Error().Str(obs.FieldAMQ, "AMQ6125E").Bytes("stack", debug.Stack()).Msgf("internal error on a message channel: %v", p)
			err = fmt.Errorf("internal error: %v", p)
		}
	}()
	return fn()
}

// undeliverable reports whether a message, rather than the connection, ended the channel.
func (f *failure) undeliverable() bool { return f.kind == batchRefused || f.kind == putFailed }
