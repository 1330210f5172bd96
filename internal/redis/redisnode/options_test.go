package redisnode

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// honoredOptions are the fields of redis.Options that redlock.New documents.
var honoredOptions = []string{
	"Network", "Addr", "Dialer", "TLSConfig", "Protocol", "DB", "ClientName", "OnConnect",
	"Username", "Password", "CredentialsProvider", "CredentialsProviderContext", "StreamingCredentialsProvider",
	"AuthEmptyPassword",
}

// ignoredOptions are the fields that affect neither which server a connection reaches, nor how
// it is encrypted, nor who it logs in as.
var ignoredOptions = []string{
	// Retries and timeouts
	"MaxRetries", "MinRetryBackoff", "MaxRetryBackoff", "DialerRetries", "DialerRetryTimeout", "DialerRetryBackoff",
	"DialTimeout", "ReadTimeout", "WriteTimeout", "ContextTimeoutEnabled", "FailingTimeoutSeconds", "Limiter",
	// Pools and buffers
	"PoolFIFO", "PoolSize", "PoolTimeout", "MinIdleConns", "MaxIdleConns", "MaxActiveConns", "MaxConcurrentDials",
	"ConnMaxIdleTime", "ConnMaxLifetime", "ConnMaxLifetimeJitter", "ConnMaxLifetimeReapInterval",
	"ReadBufferSize", "WriteBufferSize", "PipelineReadBufferSize", "PipelineWriteBufferSize",
	"PipelinePoolSize", "PipelineMinIdleConns", "AutoPipelineOptions",
	// Telemetry and notifications
	"DisableIdentity", "DisableIndentity", "IdentitySuffix", "OTelRecorder",
	"NodeAddress", "MaintNotificationsConfig", "PushNotificationProcessor",
	// Parsing and caching of replies
	"UnstableResp3", "CommandMetadata", "ClientSideCache", "ClientSideCacheable", "ClientSideCacheConfig",
	"ClientSideCacheTrackingMode", "ClientSideCacheStrategy", "ClientSideCacheRefreshOnInvalidate",
	"ClientSideCacheCoalesceMisses", "ClientSideCacheInvalidationBatchWindow",
}

func TestEveryOptionOfGoRedisIsClassified(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[redis.Options]()) {
		if field.IsExported() && slices.Contains(honoredOptions, field.Name) == slices.Contains(ignoredOptions, field.Name) {
			t.Errorf("redis.Options.%s of go-redis %s must be in either honoredOptions or ignoredOptions", field.Name, redis.Version())
		}
	}
}

// nodelist.ServerOptions copies the options of a Cluster by name.
func TestClusterOptionsUseTheSameNamesAsOptions(t *testing.T) {
	onlyForOneServer := []string{"Network", "Addr", "DB"}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[redis.Options]()) {
		if slices.Contains(honoredOptions, field.Name) && !slices.Contains(onlyForOneServer, field.Name) {
			same, _ := reflect.TypeFor[redis.ClusterOptions]().FieldByName(field.Name)
			assert.Equal(t, field.Type, same.Type, "redis.ClusterOptions.%s of go-redis %s", field.Name, redis.Version())
		}
	}
}

// Reflection also covers the fields that later go-redis versions add.
func TestOnlyDocumentedOptionsHaveAnEffect(t *testing.T) {
	defaults := effectiveOptions(t, &redis.Options{})
	for _, field := range reflect.VisibleFields(reflect.TypeFor[redis.Options]()) {
		if !field.IsExported() {
			continue
		}
		t.Run(field.Name, func(t *testing.T) {
			var opt redis.Options
			value := reflect.ValueOf(&opt).Elem().FieldByIndex(field.Index)
			value.Set(nonZero(t, field.Type))
			got := effectiveOptions(t, &opt)
			if slices.Contains(honoredOptions, field.Name) {
				assert.Equal(t, describe(value), got[field.Name])
			} else {
				assert.Equal(t, defaults, got)
			}
		})
	}
}

// effectiveOptions describes each field of the options that a node keeps.
func effectiveOptions(t *testing.T, opt *redis.Options) map[string]string {
	n := New(opt, Settings{ConnectTimeout: time.Second})
	require.NoError(t, n.Close())
	fields, kept := map[string]string{}, reflect.ValueOf(n.sender.options).Elem()
	for i := range kept.NumField() {
		fields[kept.Type().Field(i).Name] = describe(kept.Field(i))
	}
	return fields
}

// describe makes values comparable: functions by address, and pointers by content.
func describe(v reflect.Value) string { return fmt.Sprintf("%#v", v) }

func nonZero(t *testing.T, typ reflect.Type) reflect.Value {
	switch kind := typ.Kind(); {
	case kind == reflect.Bool:
		return reflect.ValueOf(true).Convert(typ)
	case kind == reflect.String:
		return reflect.ValueOf("custom").Convert(typ)
	case kind == reflect.Pointer:
		return reflect.New(typ.Elem())
	case kind == reflect.Func:
		return reflect.MakeFunc(typ, func([]reflect.Value) []reflect.Value { panic("New called an option") })
	case kind == reflect.Interface: // a struct that embeds an interface implements it
		return reflect.Zero(reflect.StructOf([]reflect.StructField{{Name: typ.Name(), Type: typ, Anonymous: true}}))
	case reflect.TypeFor[int]().ConvertibleTo(typ):
		return reflect.ValueOf(7).Convert(typ)
	}
	t.Fatalf("add a case for %v to nonZero", typ)
	return reflect.Value{}
}
