package kafkaconf

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
)

// awsLogin holds the properties for AWS_MSK_IAM.
type awsLogin struct{ key, secret, session string }

// sasl returns the SASL mechanism. If no key is configured, the mechanism looks for credentials as the AWS tools do: in environment
// variables, in ~/.aws, and in the role of the pod, the task or the machine.
func (l *awsLogin) sasl() sasl.Mechanism {
	if l.key != "" {
		return aws.Auth{AccessKey: l.key, SecretKey: l.secret, SessionToken: l.session}.AsManagedStreamingIAMMechanism()
	}
	web := &http.Client{Timeout: 10 * time.Second}
	around := credentials.NewChainCredentials([]credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}, &credentials.IAM{Client: web}})
	return aws.ManagedStreamingIAM(func(context.Context) (aws.Auth, error) {
		v, err := around.GetWithContext(&credentials.CredContext{Client: web})
		if err == nil && v.AccessKeyID == "" {
			err = errors.New("there are none")
		}
		if err != nil {
			return aws.Auth{}, fmt.Errorf("credentials for AWS_MSK_IAM (sasl.aws.access.key.id, or those of AWS's own tools): %w", err)
		}
		return aws.Auth{AccessKey: v.AccessKeyID, SecretKey: v.SecretAccessKey, SessionToken: v.SessionToken}, nil
	})
}
