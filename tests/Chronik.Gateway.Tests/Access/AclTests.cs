using Chronik.Gateway.Access;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Security;

namespace Chronik.Gateway.Tests;

/// <summary>What a client gets that has some permissions, and how ACLs, users and quotas are changed.</summary>
public sealed class AclTests
{
    private const string Anonymous = "User:ANONYMOUS";

    private static readonly AclRule Readable = Rule(AclResourceType.Topic, "open", AclOperation.Read);

    [Fact]
    public async Task Topics_that_a_client_may_not_see_look_like_missing_ones()
    {
        await using GatewayHost host = await StartAsync(AccessMode.On, Readable);
        using KafkaClient client = await host.ConnectAsync();
        MetadataResponse named = await client.CallAsync(
            new MetadataRequest
            {
                Topics = [new() { Name = "secret" }, new() { Name = "open" }, new() { Name = "missing" }],
                IncludeTopicAuthorizedOperations = true,
                IncludeClusterAuthorizedOperations = true,
            },
            9);
        Assert.Equal(
            [("missing", KafkaError.TopicAuthorizationFailed), ("open", KafkaError.None), ("secret", KafkaError.TopicAuthorizationFailed)],
            named.Topics.Select(topic => (topic.Name!, (KafkaError)topic.ErrorCode)).Order());
        Assert.Equal((1 << 3) | (1 << 8), named.Topics.Single(topic => topic.Name == "open").TopicAuthorizedOperations);
        Assert.Equal(0, named.ClusterAuthorizedOperations);
        Assert.NotEmpty(named.Brokers);

        MetadataResponse all = await client.CallAsync(new MetadataRequest { Topics = null }, 9);
        Assert.Equal(["open"], all.Topics.Select(topic => topic.Name));
        Guid secret = host.Node.Metadata.Topics["secret"].Id.Value;
        MetadataRequest ask = new() { Topics = [new() { Name = null, TopicId = secret }] };
        MetadataResponse.MetadataResponseTopic byId = (await client.CallAsync(ask, 12)).Topics[0];
        Assert.Equal((null, secret, (short)KafkaError.TopicAuthorizationFailed), (byId.Name, byId.TopicId, byId.ErrorCode));
        Assert.True(host.Log.Has("refused: User:ANONYMOUS from 127.0.0.1 may not DESCRIBE TOPIC:secret: no rule allows it"));
    }

    [Fact]
    public async Task Records_are_written_and_read_only_where_the_rules_allow_it()
    {
        await using GatewayHost host = await StartAsync(AccessMode.On, Rule(AclResourceType.Topic, "open", AclOperation.All));
        using KafkaClient client = await host.ConnectAsync();
        ProduceRequest produce = KafkaClient.Produce("secret", KafkaClient.Batch("a"));
        produce.TopicData.AddRange(KafkaClient.Produce("open", KafkaClient.Batch("b")).TopicData);
        ProduceResponse produced = await client.CallAsync(produce, 9);
        Assert.Equal(
            [("secret", KafkaError.TopicAuthorizationFailed), ("open", KafkaError.None)],
            produced.Responses.Select(topic => (topic.Name, (KafkaError)topic.PartitionResponses[0].ErrorCode)));
        Assert.Equal(1, host.Node.Appends);

        // The second request names no topic: the session remembers them.
        FetchRequest fetch = KafkaClient.Fetch("secret", 0);
        fetch.SessionEpoch = 0;
        fetch.Topics.AddRange(KafkaClient.Fetch("open", 0).Topics);
        FetchResponse fetched = await client.CallAsync(fetch, 12);
        Assert.Equal(
            [("secret", KafkaError.TopicAuthorizationFailed), ("open", KafkaError.None)],
            fetched.Responses.Select(topic => (topic.Topic, (KafkaError)topic.Partitions[0].ErrorCode)));
        Assert.True(fetched.Responses[1].Partitions[0].Records!.Length > 0);
        host.Node.Apply(new AclAdded(Rule(AclResourceType.Topic, "open", AclOperation.Read) with { Permission = AclPermission.Deny }));
        fetched = await client.CallAsync(new FetchRequest { SessionId = fetched.SessionId, SessionEpoch = 1 }, 12);
        Assert.Equal(2, fetched.Responses.Count);
        Assert.All(fetched.Responses, topic => Assert.Equal((short)KafkaError.TopicAuthorizationFailed, topic.Partitions[0].ErrorCode));
    }

    [Fact]
    public async Task Groups_and_transactions_that_a_client_may_not_see_are_left_out()
    {
        await using GatewayHost host = await StartAsync(
            AccessMode.On, Readable, Rule(AclResourceType.Group, "own", AclOperation.Read),
            Rule(AclResourceType.TransactionalId, "own", AclOperation.Write));
        using KafkaClient client = await host.ConnectAsync();
        host.Node.AllCoordinators = [new ListTransactionsResponse { TransactionStates = [Listed("own"), Listed("other")] }];
        ListTransactionsResponse transactions = await client.CallAsync(new ListTransactionsRequest(), 1);
        Assert.Equal(["own"], transactions.TransactionStates.Select(one => one.TransactionalId));

        // Who may describe the cluster sees all groups.
        host.Node.AllCoordinators = [new ListGroupsResponse { Groups = [new() { GroupId = "own" }, new() { GroupId = "other" }] }];
        Assert.Equal(["own"], (await client.CallAsync(new ListGroupsRequest(), 4)).Groups.Select(group => group.GroupId));
        host.Node.Apply(new AclAdded(Rule(AclResourceType.Cluster, AclRule.ClusterName, AclOperation.Describe)));
        Assert.Equal(["own", "other"], (await client.CallAsync(new ListGroupsRequest(), 4)).Groups.Select(group => group.GroupId));

        static ListTransactionsResponse.ListedTransaction Listed(string id) => new() { TransactionalId = id };
    }

    [Fact]
    public async Task A_transaction_is_described_with_the_topics_that_the_client_may_see()
    {
        await using GatewayHost host =
            await StartAsync(AccessMode.On, Readable, Rule(AclResourceType.TransactionalId, "own", AclOperation.Describe));
        host.Node.Coordinator = (id, _, _) => Task.FromResult<IResponseMessage?>(new DescribeTransactionsResponse
        {
            TransactionStates = [new() { TransactionalId = id, Topics = [new() { Topic = "open" }, new() { Topic = "secret" }] }],
        });
        using KafkaClient client = await host.ConnectAsync();
        DescribeTransactionsResponse described =
            await client.CallAsync(new DescribeTransactionsRequest { TransactionalIds = ["own", "other"] }, 0);
        Assert.Equal(
            [("other", KafkaError.TransactionalIdAuthorizationFailed, ""), ("own", KafkaError.None, "open")],
            described.TransactionStates.Select(one =>
                (one.TransactionalId, (KafkaError)one.ErrorCode, string.Join(' ', one.Topics.Select(topic => topic.Topic)))).Order());
        Assert.Equal(1, host.Node.Commands);
    }

    [Fact]
    public async Task A_lost_batch_without_an_answer_closes_the_connection()
    {
        await using GatewayHost host = await StartAsync(AccessMode.On);
        using KafkaClient client = await host.ConnectAsync();
        await client.SendAsync(KafkaClient.Produce("secret", KafkaClient.Batch("a"), acks: 0), 9, expectsAnswer: false);
        await client.AssertClosedAsync();
    }

    [Fact]
    public async Task The_process_of_the_broker_needs_no_permissions()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(
            settings: new GatewaySettings { Access = new AccessSettings { Mode = AccessMode.On } },
            connected: connection => connection.Features.Set(InProcess.Feature));
        host.Node.CreateTopic("secret");
        using KafkaClient client = await host.ConnectAsync();
        ProduceResponse produced = await client.CallAsync(KafkaClient.Produce("secret", KafkaClient.Batch("a")), 9);
        Assert.Equal(0, produced.Responses[0].PartitionResponses[0].ErrorCode);
    }

    [Fact]
    public async Task The_mode_that_only_logs_refuses_nothing_and_repeats_nothing()
    {
        await using GatewayHost host = await StartAsync(AccessMode.Log);
        using KafkaClient client = await host.ConnectAsync();
        for (int i = 0; i < 3; i++)
        {
            ProduceResponse produced = await client.CallAsync(KafkaClient.Produce("secret", KafkaClient.Batch("a")), 9);
            Assert.Equal(0, produced.Responses[0].PartitionResponses[0].ErrorCode);
        }

        Assert.Single(host.Log.All, line => line.Contains("would be refused: User:ANONYMOUS from 127.0.0.1 may not WRITE TOPIC:secret"));
    }

    [Fact]
    public async Task Rules_are_created_described_and_deleted()
    {
        AclRule all = Rule(AclResourceType.Cluster, AclRule.ClusterName, AclOperation.All);
        await using GatewayHost host = await StartAsync(AccessMode.On, all);
        using KafkaClient client = await host.ConnectAsync();
        CreateAclsRequest create = new()
        {
            Creations =
            [
                new() { ResourceType = 2, ResourceName = "a", Principal = "User:x", Host = "*", Operation = 3, PermissionType = 3 },
                new() { ResourceType = 2, ResourceName = "", Principal = "User:x", Host = "*", Operation = 3, PermissionType = 3 },
                new() { ResourceType = 2, ResourceName = "a", Principal = "User:x", Host = "*", Operation = 4, PermissionType = 2 },
            ],
        };
        CreateAclsResponse created = await client.CallAsync(create, 3);
        Assert.Equal(
            [KafkaError.None, KafkaError.InvalidRequest, KafkaError.None], created.Results.Select(one => (KafkaError)one.ErrorCode));
        Assert.True(host.Log.Has("User:ANONYMOUS from 127.0.0.1 added the rule DENY WRITE on LITERAL TOPIC:a to User:x from *"));

        DescribeAclsRequest describe = new()
        {
            ResourceTypeFilter = 2,
            ResourceNameFilter = null,
            PatternTypeFilter = 1,
            PrincipalFilter = null,
            HostFilter = null,
            Operation = 1,
            PermissionType = 1,
        };
        DescribeAclsResponse.DescribeAclsResource described = Assert.Single((await client.CallAsync(describe, 3)).Resources);
        Assert.Equal(("a", 2), (described.ResourceName, described.Acls.Count));

        DeleteAclsRequest delete = new()
        {
            Filters =
            [
                new()
                {
                    ResourceTypeFilter = 2,
                    ResourceNameFilter = "a",
                    PrincipalFilter = null,
                    HostFilter = null,
                    Operation = 3,
                    PermissionType = 1,
                },
                new(),
            ],
        };
        DeleteAclsResponse deleted = await client.CallAsync(delete, 3);
        DeleteAclsResponse.DeleteAclsMatchingAcl match = Assert.Single(deleted.FilterResults[0].MatchingAcls);
        Assert.Equal(("User:x", 3), (match.Principal, match.Operation));
        Assert.Equal((short)KafkaError.InvalidRequest, deleted.FilterResults[1].ErrorCode);
        Assert.Single((await client.CallAsync(describe, 3)).Resources[0].Acls);
    }

    [Fact]
    public async Task Without_access_control_there_are_no_rules_to_change()
    {
        await using GatewayHost host = await StartAsync(AccessMode.Off);
        using KafkaClient client = await host.ConnectAsync();
        Assert.Equal((short)KafkaError.SecurityDisabled, (await client.CallAsync(new DescribeAclsRequest(), 3)).ErrorCode);
        CreateAclsResponse created = await client.CallAsync(new CreateAclsRequest { Creations = [new()] }, 3);
        Assert.Equal((short)KafkaError.SecurityDisabled, created.Results[0].ErrorCode);
        DeleteAclsResponse deleted = await client.CallAsync(new DeleteAclsRequest { Filters = [new()] }, 3);
        Assert.Equal((short)KafkaError.SecurityDisabled, deleted.FilterResults[0].ErrorCode);
    }

    [Fact]
    public async Task Users_are_shown_without_their_secrets()
    {
        await using GatewayHost host = await StartAsync(AccessMode.Off);
        using KafkaClient client = await host.ConnectAsync();
        AlterUserScramCredentialsRequest alter = new()
        {
            Deletions = [new() { Name = "missing", Mechanism = 1 }],
            Upsertions =
                [new() { Name = "carol", Mechanism = 2, Iterations = 4096, Salt = "salt"u8.ToArray(), SaltedPassword = new byte[64] }],
        };
        AlterUserScramCredentialsResponse altered = await client.CallAsync(alter, 0);
        Assert.Equal(
            [("missing", KafkaError.ResourceNotFound), ("carol", KafkaError.None)],
            altered.Results.Select(result => (result.User, (KafkaError)result.ErrorCode)));
        ScramCredential stored = host.Node.Metadata.Security.Credentials[new ScramUser("carol", ScramMechanism.Sha512)];
        Assert.Equal(Scram.CredentialOf(ScramMechanism.Sha512, new byte[64], "salt"u8, 4096), stored);

        DescribeUserScramCredentialsResponse all = await client.CallAsync(new DescribeUserScramCredentialsRequest { Users = null }, 0);
        DescribeUserScramCredentialsResponse.CredentialInfo shown = Assert.Single(Assert.Single(all.Results).CredentialInfos);
        Assert.Equal((2, 4096), (shown.Mechanism, shown.Iterations));
        DescribeUserScramCredentialsRequest ask = new()
        {
            Users = [new() { Name = "x" }, new() { Name = "carol" }, new() { Name = "carol" }],
        };
        DescribeUserScramCredentialsResponse named = await client.CallAsync(ask, 0);
        Assert.Equal(
            [KafkaError.ResourceNotFound, KafkaError.DuplicateResource], named.Results.Select(result => (KafkaError)result.ErrorCode));
    }

    [Fact]
    public async Task Quotas_are_set_and_found_by_their_parts()
    {
        await using GatewayHost host = await StartAsync(AccessMode.Off);
        using KafkaClient client = await host.ConnectAsync();
        AlterClientQuotasRequest alter = new()
        {
            Entries =
            [
                Entry("user", "carol", 100), Entry("user", null, 200), Entry("client-id", "c", 300), Entry("planet", "x", 1),
            ],
        };
        AlterClientQuotasResponse altered = await client.CallAsync(alter, 1);
        Assert.Equal([0, 0, 0, (short)KafkaError.InvalidRequest], altered.Entries.Select(entry => entry.ErrorCode));

        Assert.Equal([100, 200], await FindAsync([new() { EntityType = "user", MatchType = 2, Match = null }]));
        Assert.Equal([100], await FindAsync([new() { EntityType = "user", MatchType = 0, Match = "carol" }]));
        Assert.Equal([200], await FindAsync([new() { EntityType = "user", MatchType = 1, Match = null }]));
        Assert.Equal([100, 200, 300], await FindAsync([]));
        DescribeClientQuotasResponse wrong = await client.CallAsync(
            new DescribeClientQuotasRequest { Components = [new() { EntityType = "user", MatchType = 9 }] }, 1);
        Assert.Equal(((short)KafkaError.InvalidRequest, "Unknown match type 9"), (wrong.ErrorCode, wrong.ErrorMessage));

        async Task<IEnumerable<double>> FindAsync(List<DescribeClientQuotasRequest.ComponentData> components) =>
            (await client.CallAsync(new DescribeClientQuotasRequest { Components = components }, 1)).Entries!
                .Select(entry => entry.Values[0].Value).Order();

        static AlterClientQuotasRequest.EntryData Entry(string type, string? name, double limit) => new()
        {
            Entity = [new() { EntityType = type, EntityName = name }],
            Ops = [new() { Key = "producer_byte_rate", Value = limit }],
        };
    }

    private static AclRule Rule(AclResourceType type, string name, AclOperation operation) =>
        new(type, name, AclPatternType.Literal, Anonymous, AclRule.AnyName, operation, AclPermission.Allow);

    private static async Task<GatewayHost> StartAsync(AccessMode mode, params AclRule[] rules)
    {
        GatewayHost host = await GatewayHost.StartAsync(settings: new GatewaySettings { Access = new AccessSettings { Mode = mode } });
        host.Node.CreateTopic("open");
        host.Node.CreateTopic("secret");
        foreach (AclRule rule in rules) host.Node.Apply(new AclAdded(rule));
        return host;
    }
}
