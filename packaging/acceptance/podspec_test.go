package acceptance

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// What the fields of a pod mean, as far as the charts use them.

// systemFiles are those that every container gets.
func (p *pod) systemFiles(dir string) (mounts []mount, err error) {
	own := p.Name
	if p.Spec.Subdomain != "" {
		own = fmt.Sprintf("%s.%s.%s.svc.cluster.local %[1]s", p.Name, p.Spec.Subdomain, p.Namespace)
	}
	for name, text := range map[string]string{
		"hosts":       "127.0.0.1 localhost\n" + p.ip + " " + own + "\n",
		"resolv.conf": "search " + p.Namespace + ".svc.cluster.local svc.cluster.local cluster.local\nnameserver " + gateway + "\noptions ndots:5\n",
	} {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
		mounts = append(mounts, mount{From: filepath.Join(dir, name), To: "/etc/" + name})
	}
	return mounts, err
}

// volume makes the directory of a volume; one that lives as long as the pod is own.
func (p *pod) volume(v corev1.Volume, own string) (dir string, err error) {
	dir, dirMode, fileMode, files := own, fs.FileMode(0o755), int32(0), map[string][]byte{}
	switch {
	case v.HostPath != nil:
		dir = filepath.Join(p.k.dir, p.Spec.NodeName, v.HostPath.Path)
		return dir, os.MkdirAll(dir, 0o755) // fsGroup does not apply
	case v.PersistentVolumeClaim != nil:
		var claim corev1.PersistentVolumeClaim
		err = p.k.api.call(http.MethodGet, p.k.path("persistentvolumeclaims", v.PersistentVolumeClaim.ClaimName), nil, &claim)
		dir, dirMode = filepath.Join(p.k.dir, string(claim.UID)), 0o775
	case v.EmptyDir != nil:
		dirMode = 0o777
	case v.Secret != nil:
		var secret corev1.Secret
		err = p.k.api.call(http.MethodGet, p.k.path("secrets", v.Secret.SecretName), nil, &secret)
		files, fileMode = secret.Data, *v.Secret.DefaultMode
	case v.ConfigMap != nil:
		var config corev1.ConfigMap
		err = p.k.api.call(http.MethodGet, p.k.path("configmaps", v.ConfigMap.Name), nil, &config)
		for name, text := range config.Data {
			files[name], fileMode = []byte(text), *v.ConfigMap.DefaultMode
		}
	case v.DownwardAPI != nil:
		for _, item := range v.DownwardAPI.Items {
			files[item.Path], fileMode = []byte(p.field(item.FieldRef.FieldPath)), *v.DownwardAPI.DefaultMode
		}
	case !strings.HasPrefix(v.Name, "kube-api-access-"): // which the API server adds, and nothing reads
		err = errors.New("this kubelet does not know its kind")
	}
	group := int(*cmp.Or(p.Spec.SecurityContext.FSGroup, new(int64)))
	err = errors.Join(err, os.MkdirAll(dir, 0o700), os.Chown(dir, 0, group), os.Chmod(dir, dirMode|fs.ModeSetgid))
	for name, content := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), content, fs.FileMode(fileMode)))
	}
	return dir, err
}

func (p *pod) field(path string) string {
	if name, ok := strings.CutPrefix(path, "metadata.annotations['"); ok {
		return p.Annotations[strings.TrimSuffix(name, "']")]
	}
	return map[string]string{"metadata.name": p.Name, "metadata.namespace": p.Namespace, "spec.nodeName": p.Spec.NodeName, "status.podIP": p.ip}[path]
}

// secure applies the security contexts. No container has a capability.
func (p *pod) secure(c *container) {
	ofPod, own := p.Spec.SecurityContext, cmp.Or(c.SecurityContext, &corev1.SecurityContext{})
	if user := cmp.Or(own.RunAsUser, ofPod.RunAsUser); user != nil {
		c.box.User = int(*user)
	}
	if group := cmp.Or(own.RunAsGroup, ofPod.RunAsGroup); group != nil {
		c.box.Group = int(*group)
	}
	if ofPod.FSGroup != nil {
		c.box.Groups = []int{int(*ofPod.FSGroup)}
	}
	for _, group := range ofPod.SupplementalGroups {
		c.box.Groups = append(c.box.Groups, int(group))
	}
	c.box.ReadOnly = *cmp.Or(own.ReadOnlyRootFilesystem, new(bool))
}

var reference = regexp.MustCompile(`\$\$|\$\(\w+\)`)

// commandLine gives a container its variables and arguments.
func (p *pod) commandLine(c *container) error {
	variables := map[string]string{}
	expand := func(text string) string {
		return reference.ReplaceAllStringFunc(text, func(r string) string {
			if r == "$$" {
				return "$"
			}
			return cmp.Or(variables[r[2:len(r)-1]], r)
		})
	}
	for _, from := range c.EnvFrom {
		var secret corev1.Secret
		if err := p.k.api.call(http.MethodGet, p.k.path("secrets", from.SecretRef.Name), nil, &secret); err != nil {
			return err
		}
		for name, value := range secret.Data {
			variables[name] = string(value)
		}
	}
	for _, v := range c.Env {
		variables[v.Name] = expand(v.Value)
		if v.ValueFrom != nil {
			variables[v.Name] = p.field(v.ValueFrom.FieldRef.FieldPath)
		}
	}
	for name, value := range variables {
		c.box.Env = append(c.box.Env, name+"="+value)
	}
	command := c.Command
	if command == nil {
		command = p.k.image.Process.Args
	}
	for _, arg := range slices.Concat(command, c.Args) {
		c.args = append(c.args, expand(arg))
	}
	return nil
}
