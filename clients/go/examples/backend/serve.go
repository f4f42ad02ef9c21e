package main

import (
	"encoding/json"
	"fmt"
	"log"
	"net"
	"net/http"
	"strconv"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
)

func serve(address string) error {
	client, err := holdfast.NewQueryClient()
	if err != nil {
		return err
	}
	defer client.Close()
	totals := holdfast.QueryValue[int64](client, jobName, operator, total)
	bought := holdfast.QueryMap[int64](client, jobName, operator, items)

	http.HandleFunc("GET /customers/{id}", func(w http.ResponseWriter, r *http.Request) { customer(w, r, totals) })
	http.HandleFunc("GET /customers/{id}/items/{item}", func(w http.ResponseWriter, r *http.Request) {
		customer(w, r, bought.Entry(r.PathValue("item")))
	})
	http.HandleFunc("GET /customers", func(w http.ResponseWriter, r *http.Request) {
		entries, next, err := totals.Page(r.Context(), r.FormValue("page"), 100)
		reply(w, map[string]any{"Customers": entries, "Next": next}, err)
	})
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	fmt.Printf("http://%s\n", listener.Addr())
	return http.Serve(listener, nil)
}

// customer answers with the state of the customer in the path.
func customer(w http.ResponseWriter, r *http.Request, query holdfast.StateQuery[int64, int64]) {
	id, err := strconv.ParseInt(r.PathValue("id"), 10, 64)
	if err != nil {
		http.Error(w, "the id of a customer is a number", http.StatusBadRequest)
		return
	}
	entry, err := query.Get(r.Context(), id)
	if err == nil && !entry.Found {
		http.NotFound(w, r)
		return
	}
	reply(w, entry, err)
}

func reply(w http.ResponseWriter, body any, err error) {
	if err != nil {
		log.Print(err)
		http.Error(w, "the query has failed", http.StatusBadGateway)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(body) // it fails only if the caller is gone
}
