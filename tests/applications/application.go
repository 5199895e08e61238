// A provider and consumer with the Go SDK's default settings. README.md describes its input and output.
package main

import (
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"time"

	"github.com/nacos-group/nacos-sdk-go/v2/clients"
	"github.com/nacos-group/nacos-sdk-go/v2/clients/naming_client"
	"github.com/nacos-group/nacos-sdk-go/v2/common/constant"
	"github.com/nacos-group/nacos-sdk-go/v2/model"
	"github.com/nacos-group/nacos-sdk-go/v2/vo"
)

const (
	port             = 9000
	callInterval     = 500 * time.Millisecond
	callTimeout      = 5 * time.Second
	registerAttempts = 200
)

func main() {
	ip := os.Getenv("APP_IP")
	go serve(must(net.Listen("tcp", fmt.Sprintf(":%d", port))))

	naming := must(clients.NewNamingClient(settings()))
	check(register(naming, os.Getenv("APP_NAME"), ip))
	check(register(naming, "shared", ip))
	for _, service := range os.Args[1:] {
		go consume(naming, service)
	}
	configs := must(clients.NewConfigClient(settings()))
	printConfig := func(_, _, _, content string) { fmt.Println("config", content) }
	check(configs.ListenConfig(vo.ConfigParam{DataId: "version", Group: "DEFAULT_GROUP", OnChange: printConfig}))

	must(os.Stdin.Read(make([]byte, 1)))
	must(naming.DeregisterInstance(vo.DeregisterInstanceParam{ServiceName: "shared", Ip: ip, Port: port, Ephemeral: true}))
	select {}
}

func settings() vo.NacosClientParam {
	var servers []constant.ServerConfig
	for _, host := range strings.Split(os.Getenv("APP_SERVERS"), ",") {
		servers = append(servers, *constant.NewServerConfig(host, 8848))
	}
	client := constant.NewClientConfig(constant.WithCacheDir("cache"), constant.WithLogDir("."))
	return vo.NacosClientParam{ClientConfig: client, ServerConfigs: servers}
}

// register retries, because the SDK rejects requests while it is still connecting.
func register(naming naming_client.INamingClient, service, ip string) (err error) {
	instance := vo.RegisterInstanceParam{
		ServiceName: service, Ip: ip, Port: port, Weight: 1, Enable: true, Healthy: true, Ephemeral: true,
	}
	for range registerAttempts {
		if _, err = naming.RegisterInstance(instance); err == nil {
			break
		}
		time.Sleep(callInterval)
	}
	return err
}

func serve(listener net.Listener) {
	for {
		caller := must(listener.Accept())
		// The caller reports a failed write.
		_, _ = caller.Write([]byte("!"))
		caller.Close()
	}
}

func consume(naming naming_client.INamingClient, service string) {
	printList := func(instances []model.Instance, _ error) {
		var ips []string
		for _, instance := range instances {
			if instance.Healthy {
				ips = append(ips, instance.Ip)
			}
		}
		fmt.Println("list", service, strings.Join(ips, " "))
	}
	check(naming.Subscribe(&vo.SubscribeParam{ServiceName: service, SubscribeCallback: printList}))
	for range time.Tick(callInterval) {
		instance, err := naming.SelectOneHealthyInstance(vo.SelectOneHealthInstanceParam{ServiceName: service})
		if err != nil {
			fmt.Println("call", service, "none", err)
		} else if err := call(instance); err != nil {
			fmt.Println("call", service, instance.Ip, err)
		} else {
			fmt.Println("call", service, instance.Ip, "ok")
		}
	}
}

func call(instance *model.Instance) error {
	connection, err := net.DialTimeout("tcp", net.JoinHostPort(instance.Ip, fmt.Sprint(instance.Port)), callTimeout)
	if err != nil {
		return err
	}
	defer connection.Close()
	check(connection.SetDeadline(time.Now().Add(callTimeout)))
	_, err = connection.Read(make([]byte, 1))
	return err
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
