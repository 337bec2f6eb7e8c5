using Chronik.Gateway.Tests;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Storage.Testing;

namespace Chronik.Server.Tests;

/// <summary>What the log says when a producer or a group member gets an answer that ends it.</summary>
public sealed class FatalAnswerTests : IAsyncLifetime, IDisposable
{
    private readonly StringWriter _text = new() { NewLine = "\n" };
    private readonly TextWriter _written; // The same writer, safe for any thread.
    private readonly TestCluster _rig = new();
    private ChronikHost _host = null!;
    private KafkaClient _client = null!;

    public FatalAnswerTests() => _written = TextWriter.Synchronized(_text);

    private string[] Lines
    {
        get
        {
            lock (_written) return [.. _text.ToString().Split('\n').Where(line => line.Contains(" got ", StringComparison.Ordinal))];
        }
    }

    public async Task InitializeAsync()
    {
        (string, string)[] settings =
        [
            ("chronik.broker.offsets.topic.num.partitions", "1"), ("chronik.broker.transaction.state.log.num.partitions", "1"),
            ("chronik.groups.initial-rebalance-delay", "0s"),
        ];
        _host = await _rig.StartAloneAsync(settings, _written, new() { Disk = new MemoryDisk() });
        await TestCluster.CreateTopicAsync(_host.Node!, "t", partitions: 1, replicas: 1);
        await Eventually.TrueAsync(() => _host.Node!.Find(new TopicPartition("t", 0)) is { View.IsLeader: true });
        _client = await KafkaClient.ConnectAsync(_host.KafkaEndpoints[0]);
    }

    public async Task DisposeAsync() => await _rig.DisposeAsync();

    public void Dispose()
    {
        _client.Dispose();
        _written.Dispose();
        _text.Dispose();
    }

    [Fact]
    public async Task Answers_to_a_producer_come_with_the_state_of_its_transaction_and_partition()
    {
        await Eventually.TrueAsync(async () => (await _host.Node!.FindTransactionCoordinatorAsync("tx")).Error == KafkaError.None);
        long id = (await _client.CallAsync(new InitProducerIdRequest { TransactionalId = "tx", TransactionTimeoutMs = 600_000 }, 4))
            .ProducerId;
        EndTxnRequest commit = new() { TransactionalId = "tx", ProducerId = id, ProducerEpoch = 0, Committed = true };
        await _client.CallAsync(commit, 5);
        await _client.CallAsync(commit, 5);
        await LoggedAsync(
            $"got INVALID_TXN_STATE for EndTxn version 5: producer {id}, epoch 0, commit; "
            + $"transactional id 'tx' is Empty: producer {id}, epoch 0, timeout 600000 ms, partitions []");

        await ProduceAsync(sequence: 0);
        await ProduceAsync(sequence: 7);
        await LoggedAsync($"got OUT_OF_ORDER_SEQUENCE_NUMBER for Produce version 12: producer {id}, epoch 0, sequence 7, partition t-0; ");
        await LoggedAsync("partitions [t-0]; the partition has epoch 0, last sequence 0, a transaction open since offset 0");

        await _client.CallAsync(new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = "tx",
            V3AndBelowProducerId = id,
            V3AndBelowProducerEpoch = 9,
            V3AndBelowTopics = [new() { Name = "t", Partitions = [0] }],
        }, 3);
        await LoggedAsync($"got PRODUCER_FENCED for AddPartitionsToTxn version 3: producer {id}, epoch 9, more partitions; ");
        await _client.CallAsync(new EndTxnRequest { TransactionalId = "other" }, 3);
        await LoggedAsync("transactional id 'other' is not known here");

        // Neither the repeated answer nor a good one has a line.
        Assert.Equal(0, (await _client.CallAsync(commit, 5)).ErrorCode);
        Assert.Equal(4, Lines.Length);

        Task ProduceAsync(int sequence)
        {
            RecordBatchBuilder batch = new() { ProducerId = id, ProducerEpoch = 0, BaseSequence = sequence, IsTransactional = true };
            batch.Add(1_000, null, "x"u8.ToArray());
            ProduceRequest request = KafkaClient.Produce("t", batch.Build());
            request.TransactionalId = "tx";
            return _client.CallAsync(request, 12);
        }
    }

    [Fact]
    public async Task Answers_to_a_member_come_with_the_state_of_its_group()
    {
        await Eventually.TrueAsync(async () => (await _host.Node!.FindGroupCoordinatorAsync("g")).Error == KafkaError.None);
        string member = (await _client.CallAsync(Join("one", "range"), 5)).MemberId;
        await _client.CallAsync(new SyncGroupRequest { GroupId = "g", GenerationId = 1, MemberId = member, GroupInstanceId = "one" }, 3);
        await _client.CallAsync(Join("two", "sticky"), 5);
        await LoggedAsync(
            "got INCONSISTENT_GROUP_PROTOCOL for JoinGroup version 5: member '', instance 'two', protocol consumer (sticky), "
            + "session timeout 600000 ms; group 'g' is Stable: 1 members, protocol consumer (range)");
        await _client.CallAsync(new HeartbeatRequest { GroupId = "g", GenerationId = 1, MemberId = "old", GroupInstanceId = "one" }, 3);
        await LoggedAsync("got FENCED_INSTANCE_ID for Heartbeat version 3: member 'old', instance 'one', generation 1; ");
        await LoggedAsync($"the instance is member '{member}' at ");

        await _client.CallAsync(Beat("first"), 1);
        await _client.CallAsync(Beat("second"), 1);
        await LoggedAsync("got UNRELEASED_INSTANCE_ID for ConsumerGroupHeartbeat version 1: member 'second', instance 'one', epoch 0; ");
        await LoggedAsync("is still member first");
        Assert.Equal(3, Lines.Length);

        static JoinGroupRequest Join(string instance, string protocol) => new()
        {
            GroupId = "g",
            GroupInstanceId = instance,
            SessionTimeoutMs = 600_000,
            RebalanceTimeoutMs = 600_000,
            ProtocolType = "consumer",
            Protocols = [new() { Name = protocol }],
        };

        static ConsumerGroupHeartbeatRequest Beat(string memberId) => new()
        {
            GroupId = "new",
            MemberId = memberId,
            InstanceId = "one",
            RebalanceTimeoutMs = 600_000,
            SubscribedTopicNames = ["t"],
            TopicPartitions = [],
        };
    }

    private Task LoggedAsync(string part) => Eventually.GetAsync(
        () => Task.FromResult(string.Join('\n', Lines)), text => text.Contains(part, StringComparison.Ordinal), $"the log has {part}");
}
