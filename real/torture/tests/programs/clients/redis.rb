# A test program that uses redis-rb. Arguments: single or cluster, and the servers' addresses.
require "redis"

mode, *addresses = ARGV
urls = addresses.map { |address| "redis://#{address}" }
patience = { reconnect_attempts: 10, reconnect_delay: 0.05, reconnect_delay_max: 0.5 }
client = mode == "single" ? Redis.new(url: urls[0], **patience) : Redis.new(cluster: urls, **patience)

def expect(found, expected)
  raise "#{found.inspect} is not #{expected.inspect}" unless found == expected
end

key, other = %w[key other].map { |name| "{redis-rb-#{mode}}#{name}" }
expect(client.set(key, "1"), "OK")
expect(client.set(key, "2", nx: true), false)
expect(client.incrby(key, 41), 42)
expect(client.mget(key, other), ["42", nil])
expect(client.getrange(key, 1, -1), "2")
if mode == "single"
  transaction = client.multi do |commands|
    commands.set(key, "a")
    commands.append(key, "b")
    commands.get(key)
  end
  expect(transaction, ["OK", 2, "ab"])
end
expect(client.del(key, other), 1)

Thread.new { $stdin.read; exit!(0) }
$stdout.sync = true
(0..).each do |count|
  client.append("list-redis-rb-#{mode}", "#{count},")
  puts count
rescue Redis::BaseError, SystemCallError => error
  puts "? #{count}: #{error.class}: #{error.message.lines.first&.chomp}"
end
