package s3test

import (
	"bufio"
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

type content struct {
	Key          string
	LastModified string
	ETag         string
	Size         int
}

// `list` lists a bucket's objects in a single page.
func (s *Server) list(w http.ResponseWriter, bucket, prefix string) {
	out := struct {
		XMLName  xml.Name `xml:"ListBucketResult"`
		KeyCount int
		Contents []content
	}{}
	bucket = strings.TrimSuffix(bucket, "/") + "/"
	s.mu.Lock()
	for _, k := range slices.Sorted(maps.Keys(s.objects)) {
		if name, ok := strings.CutPrefix(k, bucket); ok && strings.HasPrefix(name, prefix) {
			o := s.objects[k]
			out.Contents = append(out.Contents, content{name, o.modified.UTC().Format(time.RFC3339), `"x"`, len(o.bytes)})
		}
	}
	s.mu.Unlock()
	out.KeyCount = len(out.Contents)
	answer(w, out)
}

// deleteMany deletes the objects that a request lists.
func (s *Server) deleteMany(w http.ResponseWriter, r *http.Request, bucket string) {
	var in struct {
		Object []struct{ Key string }
	}
	body, err := bodyOf(r)
	if err == nil {
		err = xml.Unmarshal(body, &in)
	}
	if err != nil {
		refuse(w, r, http.StatusBadRequest, "MalformedXML", err.Error())
		return
	}
	type deleted struct{ Key string }
	out := struct {
		XMLName xml.Name `xml:"DeleteResult"`
		Deleted []deleted
	}{}
	s.mu.Lock()
	for _, o := range in.Object {
		delete(s.objects, strings.TrimSuffix(bucket, "/")+"/"+o.Key)
		out.Deleted = append(out.Deleted, deleted(o))
	}
	s.mu.Unlock()
	answer(w, out)
}

func (s *Server) listUploads(w http.ResponseWriter, bucket, prefix string) {
	type one struct {
		Key       string
		UploadID  string `xml:"UploadId"`
		Initiated string
	}
	out := struct {
		XMLName xml.Name `xml:"ListMultipartUploadsResult"`
		Upload  []one
	}{}
	s.mu.Lock()
	for _, id := range slices.Sorted(maps.Keys(s.uploads)) {
		u := s.uploads[id]
		if name, ok := strings.CutPrefix(u.key, strings.TrimSuffix(bucket, "/")+"/"); ok && strings.HasPrefix(name, prefix) {
			out.Upload = append(out.Upload, one{name, id, u.began.UTC().Format(time.RFC3339)})
		}
	}
	s.mu.Unlock()
	answer(w, out)
}

// multipart serves one request of a multipart upload.
func (s *Server) multipart(w http.ResponseWriter, r *http.Request, key string) {
	id := r.URL.Query().Get("uploadId")
	body, err := bodyOf(r)
	if err != nil {
		refuse(w, r, http.StatusBadRequest, "IncompleteBody", err.Error())
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.uploads[id]
	switch {
	case id == "":
		s.next++
		id = fmt.Sprint("upload-", s.next)
		s.uploads[id] = &upload{key, time.Now(), map[int][]byte{}}
		answer(w, struct {
			XMLName  xml.Name `xml:"InitiateMultipartUploadResult"`
			UploadID string   `xml:"UploadId"`
		}{UploadID: id})
	case u == nil:
		refuse(w, r, http.StatusNotFound, "NoSuchUpload", "The specified upload does not exist.")
	case r.Method == http.MethodPut:
		n, _ := strconv.Atoi(r.URL.Query().Get("partNumber"))
		u.parts[n] = body
		w.Header().Set("ETag", `"x"`)
	case r.Method == http.MethodDelete:
		delete(s.uploads, id)
		w.WriteHeader(http.StatusNoContent)
	default:
		var whole []byte
		for _, n := range slices.Sorted(maps.Keys(u.parts)) {
			whole = append(whole, u.parts[n]...)
		}
		s.objects[u.key] = object{whole, time.Now()}
		delete(s.uploads, id)
		answer(w, struct {
			XMLName      xml.Name `xml:"CompleteMultipartUploadResult"`
			Bucket, ETag string
		}{Bucket: strings.Split(u.key, "/")[0], ETag: `"x"`})
	}
}

// bodyOf reads a request body. Without TLS, the body arrives in signed chunks.
func bodyOf(r *http.Request) ([]byte, error) {
	if !strings.HasPrefix(r.Header.Get("X-Amz-Content-Sha256"), "STREAMING-") {
		return io.ReadAll(r.Body)
	}
	var out bytes.Buffer
	in := bufio.NewReader(r.Body)
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return nil, err
		}
		size, _, _ := strings.Cut(strings.TrimSpace(line), ";")
		n, err := strconv.ParseInt(size, 16, 64)
		if err != nil {
			return nil, err
		}
		if n == 0 {
			_, err := io.Copy(io.Discard, in)
			return out.Bytes(), err
		}
		if _, err := io.CopyN(&out, in, n); err != nil {
			return nil, err
		}
		if _, err := in.Discard(len("\r\n")); err != nil {
			return nil, errors.New("a chunk has no end")
		}
	}
}
