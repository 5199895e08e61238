<?php
// Laravel with the connections of its default config/database.php: queues in database 0, and the cache in database 1.

require 'Illuminate/autoload.php';

use Illuminate\Support\Facades\{Cache, Facade, Queue};

function expect($found, $wanted): void
{
    if ($found !== $wanted) {
        throw new RuntimeException('found ' . json_encode($found) . ', wanted ' . json_encode($wanted));
    }
}

class Ship
{
    public function fire($job, $order): void
    {
        Cache::increment('shipped', $order['items']);
        $job->delete();
    }
}

$isCluster = (bool) getenv('REDIS_CLUSTER');
// Laravel 8 passes a user to PhpRedis only as a part of the password.
$login = ['password' => [getenv('REDIS_USER'), getenv('REDIS_PASSWORD')]];
$server = ['host' => '127.0.0.1', 'port' => getenv('REDIS_PORT')];
$options = ['cluster' => 'redis', 'prefix' => 'shop_database_'];
$connections = $isCluster
    ? ['options' => $options + $login, 'clusters' => ['default' => [$server], 'cache' => [$server]]]
    : ['options' => $options, 'default' => $server + $login + ['database' => 0], 'cache' => $server + $login + ['database' => 1]];

$app = new Illuminate\Foundation\Application(__DIR__);
$app->instance('config', new Illuminate\Config\Repository([
    'database' => ['redis' => ['client' => 'phpredis'] + $connections],
    'cache' => ['default' => 'redis', 'stores' => ['redis' => ['driver' => 'redis', 'connection' => 'cache', 'lock_connection' => 'default']]],
    'queue' => ['default' => 'redis', 'connections' => ['redis' => ['driver' => 'redis', 'connection' => 'default', 'queue' => '{default}']]],
]));
$app->register(Illuminate\Redis\RedisServiceProvider::class);
$app->register(Illuminate\Cache\CacheServiceProvider::class);
$app->register(Illuminate\Queue\QueueServiceProvider::class);
Facade::setFacadeApplication($app);

expect(Cache::remember('user', 1000, fn () => ['name' => 'ann']), ['name' => 'ann']);
expect(Cache::add('user', 'other', 1000), false);
expect(Cache::many(['user', 'absent']), ['user' => ['name' => 'ann'], 'absent' => null]);
Cache::tags(['people'])->put('bob', 'admin', 1000);
expect(Cache::tags(['people'])->get('bob'), 'admin');
Cache::tags(['people'])->flush();
expect(Cache::tags(['people'])->get('bob'), null);
$lock = Cache::lock('orders', 1000);
expect([$lock->get(), Cache::lock('orders', 1000)->get(), $lock->release()], [true, false, true]);

Queue::push(Ship::class, ['items' => 3]);
Queue::later(1000, Ship::class, ['items' => 100]);
if (!$isCluster) {
    // The jobs are in another database, and stay.
    Cache::flush();
    expect(Cache::get('user'), null);
}
Queue::pop()->fire();
expect([Cache::get('shipped'), Queue::pop(), Queue::size()], ['3', null, 1]);
echo "passed {$app->version()}\n";
