# Compiles the programs in TypeScript and Java against the clients of CHECKOUT, into its build/compat. The tests of ../stores call this.
CHECKOUT ?= $(abspath ../..)
OUT := $(CHECKOUT)/build/compat
CLIENT := $(CHECKOUT)/clients/typescript
CLASSES := $(CHECKOUT)/build/java/classes

.DELETE_ON_ERROR:

.PHONY: typescript java FORCE
typescript: $(OUT)/typescript/.built
java: $(OUT)/java/.built

$(OUT)/typescript/.built: $(wildcard typescript/*.ts) $(CLIENT)/build/.compiled
	rm -rf $(@D)
	mkdir -p $(@D)/node_modules
	ln -s $(CLIENT) $(@D)/node_modules/holdfast
	echo '{"type": "module"}' >$(@D)/package.json
	cp typescript/*.ts $(@D)
	cd $(@D) && $(CLIENT)/node_modules/.bin/tsc --strict --skipLibCheck --target es2023 --module nodenext \
	  --typeRoots $(CLIENT)/node_modules/@types --types node *.ts
	touch $@

$(OUT)/java/.built: $(wildcard java/*.java) $(CLASSES)/.built
	rm -rf $(@D)
	javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -proc:none -cp $(CLASSES):$$(cat $(CHECKOUT)/build/java/classpath) -d $(@D) java/*.java
	touch $@

$(CLIENT)/build/.compiled: FORCE
	$(MAKE) -C $(CLIENT) build

$(CLASSES)/.built: FORCE
	$(MAKE) -C $(CHECKOUT)/clients/java ../../build/java/classes/.built
