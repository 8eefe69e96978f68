package kubeapi

import "context"

// Event is a Kubernetes Event. The API server keeps Events for an hour.
type Event struct{ Reason, Message string }

// LastWarning returns the message of an object's last Warning event. It returns "" if there is no such event, or the
// events cannot be read.
func (c *Client) LastWarning(ctx context.Context, namespace, name string) string {
	events, err := List[Event](ctx, c, "/api/v1/namespaces/"+namespace+"/events?fieldSelector=type%3DWarning,involvedObject.name%3D"+name)
	if err != nil || len(events) == 0 {
		return ""
	}
	return events[len(events)-1].Message
}
