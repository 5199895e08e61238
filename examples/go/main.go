// Registers an instance of the service greeter, and prints its instances and its config whenever they change.
package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"github.com/nacos-group/nacos-sdk-go/v2/clients"
	"github.com/nacos-group/nacos-sdk-go/v2/common/constant"
	"github.com/nacos-group/nacos-sdk-go/v2/model"
	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

func settings() vo.NacosClientParam {
	client := constant.NewClientConfig(
		constant.WithUsername(os.Getenv("APP_USER")),
		constant.WithPassword(os.Getenv("APP_PASSWORD")),
		constant.WithNotLoadCacheAtStart(true),
	)
	scheme := "http"
	if ca := os.Getenv("CA_FILE"); ca != "" {
		scheme = "https"
		constant.WithTLS(*constant.NewTLSConfig(constant.WithCA(ca, "")))(client)
	}
	var servers []constant.ServerConfig
	addresses := cmp.Or(os.Getenv("NACOS_SERVERS"), "127.0.0.1:8848,127.0.0.1:8858,127.0.0.1:8868")
	for _, address := range strings.Split(addresses, ",") {
		host, digits, err := net.SplitHostPort(address)
		check(err)
		port, err := strconv.ParseUint(digits, 10, 16)
		check(err)
		servers = append(servers, *constant.NewServerConfig(host, port, constant.WithScheme(scheme)))
	}
	return vo.NacosClientParam{ClientConfig: client, ServerConfigs: servers}
}

func main() {
	naming, err := clients.NewNamingClient(settings())
	check(err)
	// The instance is removed when its client closes.
	defer naming.CloseClient()
	_, err = naming.RegisterInstance(vo.RegisterInstanceParam{
		ServiceName: "greeter", Ip: "127.0.0.1", Port: 9001,
		Weight: 1, Enable: true, Healthy: true, Ephemeral: true,
	})
	check(err)
	check(naming.Subscribe(&vo.SubscribeParam{ServiceName: "greeter", SubscribeCallback: printInstances}))

	configs, err := clients.NewConfigClient(settings())
	check(err)
	defer configs.CloseClient()
	config := vo.ConfigParam{DataId: "greeting.txt", Group: "DEFAULT_GROUP"}
	content, err := configs.GetConfig(config)
	check(err)
	fmt.Println("config:", content)
	config.OnChange = func(_, _, _, content string) { fmt.Println("config:", content) }
	check(configs.ListenConfig(config))

	running, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	<-running.Done()
}

func printInstances(instances []model.Instance, err error) {
	if err != nil {
		log.Print(err)
		return
	}
	var addresses []string
	for _, instance := range instances {
		addresses = append(addresses, fmt.Sprintf("%s:%d", instance.Ip, instance.Port))
	}
	fmt.Println("instances:", strings.Join(addresses, " "))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
