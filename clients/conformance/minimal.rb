#!/usr/bin/env ruby
# frozen_string_literal: true

# A whole program of the simple mode, without a library of Holdfast: it numbers the values of a topic by value, and the nodes write
# each with its number to another topic, exactly once. The numbers are rules of docs/internals/simple-mode.md. It needs Ruby's gRPC, and the
# code that protoc makes of simple.proto (Debian: ruby-grpc and ruby-grpc-tools):
#
#   protoc -I proto/holdfast/simple/v1 --ruby_out=DIR --grpc_out=DIR --plugin=protoc-gen-grpc=/usr/bin/grpc_ruby_plugin simple.proto
#   HOLDFAST_ADDRESS=HOST:PORT ruby -I DIR minimal.rb BOOTSTRAP_SERVERS TOPIC OUTPUT_TOPIC

require 'digest'
require 'simple_services_pb'

PB = Holdfast::Simple::V1
KEY_STEP = 1
COUNT_STEP = 2

def plan(servers, topic, output_topic)
  kafka = { 'bootstrap.servers' => servers }
  count = { name: 'count', kind: :STATE_KIND_VALUE, type: 'int64' }
  PB::Plan.new(
    job_name: 'words', client: 'minimal.rb', release: Digest::SHA256.file(__FILE__).hexdigest[0, 12],
    withdrawals: true, holds: true, # S31
    settings: { 'execution.checkpointing.interval' => '500 ms' },
    environment: ENV.select { |name, _| name.match?(/\AHOLDFAST_(?!TOKEN\z|SECRET_)/) }, # S2
    config_file: ENV['HOLDFAST_CONFIG'] ? File.read(ENV['HOLDFAST_CONFIG'], encoding: 'UTF-8') : '',
    steps: [
      { uid: 'source', kafka_source: { topics: [topic], properties: kafka, start: { mode: 'earliest-offset' } } },
      { inputs: [{ step: 0 }], function: {} },
      { uid: 'counter', inputs: [{ step: KEY_STEP, partitioning: :PARTITIONING_BY_KEY, key_type: 'string' }], function: { states: [count] } },
      { uid: 'sink', inputs: [{ step: COUNT_STEP }], kafka_sink: { topics: [output_topic], properties: kafka, guarantee: 'exactly-once' } }
    ]
  )
end

# S7: a column has a byte string, or null, for each row.
def cells(column)
  data = column.data
  at = 0
  column.lengths.map { |length| data.byteslice((at += length) - length, length) unless length.negative? }
end

def column(cells) = { data: cells.join.b, lengths: cells.map(&:bytesize) }

# S8: each record is its own key. Output without values keeps those of the call.
def keys_of(call)
  { outputs: [{ records: { count: call.records.count, keys: column(cells(call.records.values).map(&:to_s)) } }] }
end

# S9: the call has each key once, with its state, and the answer has what has changed.
def counts_of(call)
  words = cells(call.keys)
  counts = cells(call.states[0]).map { |state| state ? state.unpack1('q<') : 0 }
  keys = call.key_indexes.map { |k| words[k] }
  lines = call.key_indexes.map { |k| "#{words[k]}=#{counts[k] += 1}" }
  { outputs: [{ records: { count: lines.size, keys: column(keys), values: column(lines) } }],
    changes: [{ state: 0, key_indexes: counts.each_index.to_a, values: column(counts.map { |n| [n].pack('q<') }) }] }
end

# S6: every call gets one answer. These functions have nothing to open or to close, and cannot fail on a record (S10).
def answer(call)
  return { id: call.id } unless call.kind == :CALL_KIND_RECORDS

  (call.step == KEY_STEP ? keys_of(call) : counts_of(call)).merge(id: call.id)
end

# Program keeps a stream open to one node after the other, until one says End.
class Program
  REFUSALS = [GRPC::Unauthenticated, GRPC::PermissionDenied, GRPC::Unimplemented].freeze
  CHANNEL = { 'grpc.max_receive_message_length' => 64 << 20, 'grpc.use_local_subchannel_pool' => 1, 'grpc.enable_http_proxy' => 0 }.freeze

  def initialize(plan)
    @plan = plan
    @addresses = ENV.fetch('HOLDFAST_ADDRESS') { abort 'set HOLDFAST_ADDRESS to the address of a node' }.split(',').map(&:strip)
    %w[INT TERM].each { |signal| trap(signal) { @up ? @up << { stop: {} } : exit(1) } } # S4
  end

  # S5: after a stream that broke, the same plan goes to the next node.
  def run
    (0..).each do |turn|
      stream(@addresses[turn % @addresses.size])
    rescue *REFUSALS => e
      warn e.message
      exit 78
    rescue GRPC::BadStatus, GRPC::Core::CallError => e
      warn "no stream, trying again: #{e.message}"
    ensure
      sleep 0.2
    end
  end

  private

  # S1. TLS and tokens are left out, so this is for a cluster on the same machine or on a trusted network.
  def stream(address)
    up = @up = Queue.new << { plan: @plan }
    requests = Enumerator.produce { PB::RunRequest.new(up.pop || raise(StopIteration)) }
    stub = PB::SimpleService::Stub.new(address, :this_channel_is_insecure, channel_args: CHANNEL.dup)
    operation = stub.run(requests, return_op: true)
    calls = Queue.new
    @timeout = 10
    @heard = now
    threads = [Thread.new { loop { up << { answer: answer(calls.pop) } } }, Thread.new { watch(operation) }]
    operation.execute.each { |message| take(message, calls) }
  ensure
    threads&.each(&:kill)
    up.close
    @up = nil
  end

  # S3: the thread that reads answers heartbeats, and leaves calls to another one.
  def take(message, calls)
    @heard = now
    case message.message
    when :call then calls << message.call
    when :log then warn "#{message.log.level} #{message.log.text}"
    when :heartbeat
      @timeout = message.heartbeat.timeout_ms / 1000.0
      @plan.ticket = message.heartbeat.ticket
      @addresses |= message.heartbeat.addresses.to_a
      @up << { heartbeat: {} }
    when :end
      warn message.end.message unless message.end.message.empty?
      exit!(message.end.exit_status)
    end
  end

  def watch(operation)
    sleep 0.5 while now - @heard < @timeout
    operation.cancel
  end

  def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)
end

abort 'usage: minimal.rb BOOTSTRAP_SERVERS TOPIC OUTPUT_TOPIC' unless ARGV.size == 3
Thread.abort_on_exception = true
Program.new(plan(*ARGV)).run
