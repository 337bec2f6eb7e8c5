using System.Text;
using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using Chronik.Broker.Bootstrap;
using Chronik.Broker.Controller;
using Chronik.Broker.Coordinators;
using Chronik.Broker.Leadership;
using Chronik.Broker.Operations;
using Chronik.Broker.Partitions;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;
using Chronik.Storage;
using Xunit;

namespace Chronik.Broker.Tests;

public sealed class RpcSerializerTests : IAsyncLifetime
{
    private static readonly Guid Id = new("01234567-89ab-cdef-0123-456789abcdef");
    private static readonly TopicId Topic = new(Id);

    private static readonly NodeInfo Facts = new(
        new NodeId(3), Id, Id, "akka.tcp://chronik@h:1", new ProtocolVersions(1, 2), 3, 17, "c", [new MetadataVoter(new NodeId(3), Id)]);

    private static readonly object[] Messages =
    [
        .. Commands().Select(command => new Submit(command, TimeSpan.FromSeconds(3))),
        new CommandDone(new KafkaOffset(7),
        [
            new ItemResult(KafkaError.None, null),
            new TopicResult(KafkaError.None, null, "t", Topic)
            {
                PartitionCount = 3,
                ReplicationFactor = 2,
                Configs =
                [
                    new ConfigDescription(
                        TopicConfigs.Find("retention.ms")!, "5", ConfigSource.DynamicTopic, false,
                        [new ConfigSynonym("retention.ms", "5", ConfigSource.DynamicTopic)]),
                ],
            },
            new ConfigResult(KafkaError.InvalidConfig, "no", ConfigResource.AllBrokers),
            new ProducerIdsResult(KafkaError.None, null, 1000, 10),
        ]),
        new CommandRefused(KafkaError.NotController, "not here"),
        DescribeMetadataQuorum.Instance,
        new QuorumDescribed(new QuorumState(
            new NodeId(1), new LeaderEpoch(4), new KafkaOffset(9), [new QuorumReplica(new NodeId(1), new KafkaOffset(9), 5, 6)], [])),
        new TransferLeaders([new LeaderMove(Topic, 3, new NodeId(2)), new LeaderMove(Topic, 4, NodeId.None)], TimeSpan.FromSeconds(2)),
        new LeadersTransferred([new ItemResult(KafkaError.PreferredLeaderNotAvailable, "why")]),
        new NodeStopping(new NodeId(2)),
        DescribeNode.Instance,
        new DescribeNode { WithSizes = true },
        new NodeDescribed(
            "1.2.3", new DiskStatus("/data", 9, 8, null), [new MoveProgress(Topic, 3, 5, 7)],
            [new TransferStatus("t", 1, new NodeId(1), new NodeId(2), IsWaiting: true, 5, 6, 1.5)])
        {
            Standby = new StandbyStatus(1.5, 7),
            Unfilled = [new(Topic, 3)],
            Sizes = [new(Topic, new Dictionary<int, long> { [3] = 1024 })],
        },
        DescribeEndOffsets.Instance,
        new DescribeEndOffsets { Partitions = [new PartitionId(Topic, 3)] },
        new CanRepair(Topic, 3),
        new RepairAnswer(IsIntact: true),
        new LeaderEndOffsets([new TopicEndOffsets(Topic, [3, 4], [7, 8]) { ShownEnds = [5, 8] }]),
        new BalancerRequest(BalancerCommand.Stop),
        new BalancerAnswer(
            new BalancerStatus(true, "moving", null, 3, 1.5),
            [new MoveStatus("t", 1, [new NodeId(1)], [new NodeId(2)], 0.5, 10, null)], "why"),
        LeaveCluster.Instance,
        new Hello(Facts),
        new Welcome(Facts with { ClusterId = "", MetadataVoters = [] }),
        new JoinRejected(Facts, "why", IsOtherCluster: true),
        new Propose(Facts, "c", Facts.MetadataVoters) { Round = 7, Participants = Facts.MetadataVoters },
        new Accepted("a", "c"),
        new Withdrawn("a", "c") { Directory = Id, Round = 7 },
        new Formed("c", Facts.MetadataVoters),
        new AskNode(1, JsonDocument.Parse("""{"about":"self","most":3}""").RootElement),
        new NodeAnswered(JsonDocument.Parse("""{"self":{"leading":[1,null]}}""").RootElement, null),
        new NodeAnswered(null, "no"),
        new JoinTransaction("t", 7, 3, Adds: true, [new TopicPartition("a", 1)]),
        new TransactionJoined([KafkaError.None, KafkaError.ProducerFenced]),
        new WriteMarkers([new MarkerRequest("a", 1, 7, 3, IsCommit: true, 4) { IsRaised = true, Decision = 17, LeaderEpoch = 5 }]),
        new MarkersWritten([KafkaError.NotLeaderOrFollower]),
    ];

    private readonly ActorSystem _system = ActorSystem.Create(
        "rpc", ConfigurationFactory.ParseString("akka.loglevel = ERROR").WithFallback(ChronikNode.DefaultConfig()));

    public static TheoryData<int> All() => [.. Enumerable.Range(0, Messages.Length)];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _system.Terminate();

    [Theory]
    [MemberData(nameof(All))]
    public void A_message_reads_as_it_was_written(int index)
    {
        object message = Messages[index];
        Assert.IsType<RpcSerializer>(_system.Serialization.FindSerializerFor(message));
        RpcSerializer serializer = new((ExtendedActorSystem)_system);
        byte[] bytes = serializer.ToBinary(message);
        object read = serializer.FromBinary(bytes, serializer.Manifest(message));
        Assert.Equal(message.GetType(), read.GetType());
        Assert.Equal(Encoding.UTF8.GetString(bytes), Encoding.UTF8.GetString(serializer.ToBinary(read)));
    }

    [Fact]
    public void Every_message_is_in_the_table_once_and_has_a_json_contract()
    {
        IEnumerable<Type> messages =
            typeof(RpcTable).Assembly.GetTypes().Where(type => type.IsClass && type.IsAssignableTo(typeof(IRpcMessage)));
        Assert.Equal(messages.Select(type => type.Name).Order(), RpcTable.Formats().Select(format => format.Type.Name).Order());
        Assert.All(messages, type => Assert.IsType(type, JsonSerializer.Deserialize("{}", type, RpcJson.Wire)));
    }

    [Fact]
    public void A_property_that_an_older_node_omits_keeps_its_initial_value()
    {
        Formed formed = JsonSerializer.Deserialize<Formed>("""{"ClusterId":"c","MetadataVoters":[]}""", RpcJson.Wire)!;
        Assert.Equal(FeatureLevel.Oldest, formed.Level);
    }

    [Fact]
    public void An_internal_property_is_written_in_its_place_and_read()
    {
        const string Json =
            """{"Name":"t","PartitionCount":1,"ReplicationFactor":3,"HasDefaultFactor":true,"Assignments":[],"Configs":[]}""";
        Assert.Equal(Json, JsonSerializer.Serialize(JsonSerializer.Deserialize<NewTopic>(Json, RpcJson.Wire), RpcJson.Wire));
    }

    [Fact]
    public void Unknown_fields_are_ignored_and_unknown_messages_refused()
    {
        RpcSerializer serializer = new((ExtendedActorSystem)_system);
        byte[] newer = Encoding.UTF8.GetBytes("""{"Address":"a","ClusterId":"c","Mood":"good"}""");
        Assert.Equal(new Accepted("a", "c"), serializer.FromBinary(newer, "accepted-1"));
        Assert.Contains("accepted-2", Assert.Throws<ArgumentException>(() => serializer.FromBinary(newer, "accepted-2")).Message);
    }

    [Fact]
    public void A_command_begins_with_its_name_as_in_released_versions()
    {
        RpcSerializer serializer = new((ExtendedActorSystem)_system);
        Submit submit = new(new FormCluster("c"), TimeSpan.FromSeconds(3));
        const string Released = """{"Command":{"$type":"form-cluster","ClusterId":"c"},"Timeout":"00:00:03"}""";
        Assert.Equal(Released, Encoding.UTF8.GetString(serializer.ToBinary(submit)));
        Assert.Equal(submit, serializer.FromBinary(Encoding.UTF8.GetBytes(Released), "submit-1"));
        byte[] newer = Encoding.UTF8.GetBytes(Released.Replace("form-cluster", "form-galaxy", StringComparison.Ordinal));
        Assert.Contains("form-galaxy", Assert.ThrowsAny<Exception>(() => serializer.FromBinary(newer, "submit-1")).Message);
    }

    [Fact]
    public void A_command_keeps_all_fields()
    {
        RpcSerializer serializer = new((ExtendedActorSystem)_system);
        foreach (MetadataCommand command in Commands())
        {
            byte[] bytes = serializer.ToBinary(new Submit(command, TimeSpan.FromSeconds(3)));
            Submit read = (Submit)serializer.FromBinary(bytes, "submit-1");
            Assert.Equal(TimeSpan.FromSeconds(3), read.Timeout);
            Assert.Equal(command.GetType(), read.Command.GetType());
            if (command is RegisterBroker register)
            {
                RegisterBroker again = (RegisterBroker)read.Command;
                Assert.Equal(register.Endpoints, again.Endpoints.ToArray());
                Assert.Equal(register, again with { Endpoints = register.Endpoints });
            }
            else if (command is CreateTopics create)
            {
                NewTopic topic = ((CreateTopics)read.Command).Topics.Single();
                Assert.Equal(create.Topics[0].Configs, topic.Configs);
                Assert.Equal([new NodeId(2), new NodeId(1)], topic.Assignments.Single().Replicas);
            }
            else if (read.Command is CreateAcls acls)
            {
                Assert.Equal([Rule], acls.Rules);
            }
            else if (read.Command is DeleteAcls filters)
            {
                Assert.Equal(((DeleteAcls)command).Filters, filters.Filters);
            }
            else if (read.Command is AlterCredentials alter)
            {
                Assert.Equal(Credential, alter.Changes.Single().Credential);
            }
            else if (read.Command is AlterQuotas quotas)
            {
                Assert.Equal([new QuotaEntityPart("user", null)], quotas.Entries.Single().Entity);
                Assert.Equal([new QuotaChange("a", 1.5), new QuotaChange("b", null)], quotas.Entries.Single().Changes);
            }
            else if (read.Command is CreateToken created)
            {
                Assert.Equal("User:w", Assert.Single(created.Token.Renewers));
            }
        }
    }

    [Fact]
    public void Older_nodes_may_omit_the_number_of_a_completed_move()
    {
        RpcSerializer serializer = new((ExtendedActorSystem)_system);
        CompleteReassignment complete = new(Topic, 3, new LeaderEpoch(4), [new NodeId(2)]) { Move = new KafkaOffset(17) };
        Assert.Equal(complete.Move, Read(complete).Move);
        Assert.Null(Read(complete with { Move = null }).Move);

        CompleteReassignment Read(CompleteReassignment command) =>
            (CompleteReassignment)((Submit)serializer.FromBinary(
                serializer.ToBinary(new Submit(command, TimeSpan.FromSeconds(3))), "submit-1")).Command;
    }

    private static readonly AclRule Rule = new(
        AclResourceType.Topic, "t", AclPatternType.Literal, "User:u", "*", AclOperation.Read, AclPermission.Deny);

    private static readonly ScramCredential Credential = new(new byte[] { 1, 2 }, 4096, new byte[] { 3 }, new byte[] { 4 });

    private static MetadataCommand[] Commands() =>
    [
        new FormCluster("c"),
        new CreateTopics(
        [
            new NewTopic
            {
                Name = "t",
                PartitionCount = 3,
                ReplicationFactor = 2,
                Assignments = [new PartitionAssignment(0, [new NodeId(2), new NodeId(1)])],
                Configs = [new("a", "b"), new("c", null)],
            },
        ], ValidateOnly: true),
        new RestoreTopics([new TopicToRestore(Topic, new NewTopic { Name = "t", Configs = [new("a", "b")] })], 1_007, 17, true),
        new RestoreTopics([new TopicToRestore(Topic, new NewTopic { Name = "t" }) { Source = new("/store", Topic, ["{}"]) }], 1, 0)
        {
            Settings = new([[5, 0]], new Dictionary<string, string> { ["a"] = "b" }),
        },
        new DeleteTopics([TopicReference.ByName("t"), TopicReference.ById(Topic)]),
        new CreatePartitions([new MorePartitions("t", 4, [[new NodeId(1)]]), new MorePartitions("u", 2)]),
        new AlterConfigs([new ConfigReplacement(ConfigResource.OfTopic("t"), [new("a", "b")])]),
        new IncrementalAlterConfigs(
            [new ConfigAlteration(ConfigResource.AllBrokers, [new ConfigChange("a", ConfigOperation.Append, "b")])]),
        new AllocateProducerIds(5),
        new RegisterBroker(new NodeId(1), [new BrokerEndpoint("PLAINTEXT", "h", 9)], "r") { Directory = Id, Incarnation = Guid.NewGuid() },
        new ChangeLiveness(new NodeId(1), false),
        new ChangeLevel(2, ValidateOnly: true),
        new DrainBroker(new NodeId(1), true) { ThenRemove = true },
        new DemoteBroker(new NodeId(1), IsDemoted: true, ValidateOnly: true),
        new RestartImport("orders", TopicId.ClusterMetadata),
        new ChangeReplicationFactor(Topic: null, 3),
        new CompleteReassignment(Topic, 3, new LeaderEpoch(4), [new NodeId(2), new NodeId(1)]) { Move = new KafkaOffset(17) },
        new CreateAcls([Rule]),
        new DeleteAcls([new AclFilter(AclResourceType.Topic, "t", AclPatternType.Match)]),
        new AlterCredentials([new CredentialChange(new ScramUser("u", ScramMechanism.Sha256), Credential)]),
        new AlterQuotas(
            [new QuotaAlteration([new QuotaEntityPart("user", null)], [new QuotaChange("a", 1.5), new QuotaChange("b", null)])]),
        new CreateToken("i", new DelegationToken("User:u", "User:v", ["User:w"], 1, 2, 3)),
        new ExtendToken("i", "User:u", 1, -1),
        new RemoveExpiredTokens(7),
    ];
}
