package redisnode

import (
	"context"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/auth"
)

// A rotation receives the AUTH command for each update from a streaming credentials
// provider. It implements auth.CredentialsListener.
type rotation func(command []string)

func (rotate *rotation) OnNext(credentials auth.Credentials) {
	if credentials == nil {
		return
	}
	if user, password := credentials.BasicAuth(); user != "" {
		(*rotate)([]string{"auth", user, password})
	} else {
		(*rotate)([]string{"auth", password})
	}
}

// OnError keeps the current login. Once the server ends it, the next connection
// subscribes again and reports the provider's error.
func (*rotation) OnError(error) {}

// subscribeCredentials replaces the streaming provider in opt, if there is one, with
// its current credentials. Updates go to rotate until ctx ends.
func subscribeCredentials(ctx context.Context, opt *redis.Options, rotate rotation) error {
	if opt.StreamingCredentialsProvider == nil {
		return nil
	}
	// The listener is a pointer because providers compare listeners.
	credentials, unsubscribe, err := opt.StreamingCredentialsProvider.Subscribe(&rotate)
	if err != nil {
		return fmt.Errorf("StreamingCredentialsProvider: %w", err)
	}
	if unsubscribe != nil {
		context.AfterFunc(ctx, func() { _ = unsubscribe() })
	}
	if credentials == nil {
		return errors.New("StreamingCredentialsProvider returned no credentials")
	}
	opt.StreamingCredentialsProvider, opt.CredentialsProviderContext = nil, nil
	opt.CredentialsProvider = credentials.BasicAuth
	return nil
}
