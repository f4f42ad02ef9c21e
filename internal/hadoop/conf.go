// Package hadoop reads the default name node from Hadoop's configuration, for HDFS URLs that do not specify one.
package hadoop

import (
	"cmp"
	"encoding/xml"
	"os"
	"path/filepath"
	"strings"
)

// DefaultNameNode returns the name node for hdfs:///path. That is the authority part of fs.defaultFS in core-site.xml, which is
// looked up under HADOOP_CONF_DIR or else HADOOP_HOME. DefaultNameNode returns "" if there is no such setting, or if the default
// file system is not HDFS.
func DefaultNameNode() string {
	for _, dir := range []string{os.Getenv("HADOOP_CONF_DIR"), below("HADOOP_HOME", "etc/hadoop"), below("HADOOP_HOME", "conf")} {
		if dir == "" {
			continue
		}
		raw, err := os.ReadFile(filepath.Join(dir, "core-site.xml"))
		if err != nil {
			continue
		}
		return defaultIn(raw)
	}
	return ""
}

func below(variable, path string) string {
	if home := os.Getenv(variable); home != "" {
		return filepath.Join(home, path)
	}
	return ""
}

// defaultIn returns the default name node in a core-site.xml. If a property appears several times, the last value counts.
func defaultIn(raw []byte) string {
	var file struct {
		Properties []struct {
			Name  string `xml:"name"`
			Value string `xml:"value"`
		} `xml:"property"`
	}
	if xml.Unmarshal(raw, &file) != nil {
		return ""
	}
	values := map[string]string{}
	for _, p := range file.Properties {
		values[strings.TrimSpace(p.Name)] = strings.TrimSpace(p.Value)
	}
	url := cmp.Or(values["fs.defaultFS"], values["fs.default.name"]) // fs.default.name is the name before Hadoop 2
	rest, ok := strings.CutPrefix(url, "hdfs://")
	if !ok {
		return ""
	}
	authority, _, _ := strings.Cut(rest, "/")
	return authority
}
