// Call-service asks a slow and unreliable service for the risk of each order's customer.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
)

type order struct {
	ID       string
	Customer int64
}

func fetchRisk(ctx context.Context, customer int64) (float64, error) {
	url := fmt.Sprintf("%s/risk/%d", os.Getenv("SERVICE"), customer)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("GET %s: %s", url, response.Status)
	}
	var answer struct{ Risk float64 }
	err = json.NewDecoder(response.Body).Decode(&answer)
	return answer.Risk, err
}

var riskOf = holdfast.Cached(fetchRisk, 10_000, 5*time.Minute)

func score(ctx context.Context, o order) (string, error) {
	risk, err := riskOf(ctx, o.Customer)
	return fmt.Sprintf("%s: risk %.2f", o.ID, risk), err
}

func main() {
	env := holdfast.GetExecutionEnvironment()
	source := filesystem.NewSource("orders.csv", format.CSV())
	orders := holdfast.FromSource(env, "orders", source, holdfast.FromRow[order])
	options := holdfast.AsyncOptions{Capacity: 50, Timeout: 30 * time.Second, Retries: 3}
	holdfast.MapAsync(orders, "score", score, options).Print()
	env.Main("call-service")
}
