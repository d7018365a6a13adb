package adminsock

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// maxRefusal is how much of an error response is read.
const maxRefusal = 1 << 20

// Refusal is an error that the queue manager reported in its JSON form.
type Refusal struct {
	Message string `json:"message"`
	RC      int32  `json:"reasonCode"`
	Call    string `json:"call"` // the MQI call that failed
	Status  int    `json:"-"`    // of the HTTP response
}

func (r *Refusal) Error() string { return r.Message }

// ReadRefusal returns the error of an unsuccessful response. It is a *Refusal if the body has that form.
func ReadRefusal(resp *http.Response) error {
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxRefusal))
	if err != nil {
		return err
	}
	var list struct{ Error []Refusal }
	if json.Unmarshal(body, &list) != nil || len(list.Error) == 0 {
		return fmt.Errorf("the queue manager returned %s", strings.TrimSuffix(resp.Status+": "+strings.TrimSpace(string(body)), ": "))
	}
	list.Error[0].Status = resp.StatusCode
	return &list.Error[0]
}
