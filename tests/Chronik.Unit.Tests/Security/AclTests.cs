using Chronik.Metadata;
using Chronik.Metadata.Tests;
using static Chronik.Metadata.AclOperation;
using static Chronik.Metadata.AclPatternType;
using static Chronik.Metadata.AclPermission;
using static Chronik.Metadata.AclResourceType;

namespace Chronik.Security.Tests;

public sealed class AclTests
{
    private static readonly Client Alice = new(Principal.OfUser("alice"), "10.0.0.1");

    private static readonly Authorizer Strict = new([Principal.OfUser("root")]);

    private static readonly Authorizer Open = new([], allowsUnprotected: true);

    /// <summary>Each rule set, an operation of alice on the topic "orders", and the expected answer.</summary>
    public static IEnumerable<object[]> Decisions() => new TheoryData<string, AclOperation, bool>
    {
        { "", Read, false },
        { "allow Read orders", Read, true },
        { "allow Read orders", Write, false },
        { "allow Read other", Read, false },
        { "allow Read order", Read, false }, // Literal: the whole name.
        { "allow Read ord%", Read, true },
        { "allow Read orders%", Read, true },
        { "allow Read orders2%", Read, false },
        { "allow Read *", Read, true },
        { "allow Read *%", Read, false }, // A prefix "*" is only the beginning of a name.
        { "allow All orders", AclOperation.AlterConfigs, true },
        { "allow Read orders; deny Read *", Read, false }, // A deny wins, however specific the allow.
        { "deny Read ord%; allow Read orders", Read, false },
        { "deny Write orders; allow Read orders", Read, true },
        { "deny All *; allow All orders", Read, false },
        { "allow Read orders", Describe, true }, // Read, Write, Delete and Alter imply Describe.
        { "allow Write orders", Describe, true },
        { "allow Delete orders", Describe, true },
        { "allow Alter orders", Describe, true },
        { "allow Create orders", Describe, false },
        { "allow AlterConfigs orders", Describe, false },
        { "allow AlterConfigs orders", DescribeConfigs, true },
        { "allow Alter orders", DescribeConfigs, false },
        { "allow Describe orders", Read, false },
        { "deny Read orders; allow Describe orders", Describe, true }, // Only what allows implies something.
        { "deny Describe orders; allow Read orders", Describe, false },
        { "deny Describe orders; allow Read orders", Read, true },
    };

    [Theory]
    [MemberData(nameof(Decisions))]
    internal void A_decision_is_Kafkas(string rules, AclOperation operation, bool isAllowed)
    {
        AclTable acls = Table([.. rules.Split(';', StringSplitOptions.RemoveEmptyEntries).Select(Parse)]);
        Assert.Equal(isAllowed, Strict.Decide(acls, Alice, operation, Topic, "orders").IsAllowed);

        static AclRule Parse(string text)
        {
            string[] parts = text.Trim().Split(' ');
            return Rule(
                parts[2].TrimEnd('%'), parts[2].EndsWith('%') ? Prefixed : Literal, "User:alice",
                Enum.Parse<AclOperation>(parts[1]), parts[0] == "allow" ? Allow : Deny);
        }
    }

    [Fact]
    public void A_decision_names_its_reason()
    {
        AclRule allow = Rule("orders", Literal, "User:alice", Read, Allow);
        AclRule deny = Rule("ord", Prefixed, AclRule.AnyUser, Read, Deny);
        Assert.Equal(allow, Strict.Decide(Table(allow), Alice, Read, Topic, "orders").Rule);
        AclDecision denied = Strict.Decide(Table(allow, deny), Alice, Read, Topic, "orders");
        Assert.Equal(new AclDecision(false, AclReason.Rule, deny), denied);
        Assert.Equal("rule DENY READ on PREFIXED TOPIC:ord to User:* from *", denied.ToString());
        Assert.Equal(AclReason.NoRule, Strict.Decide(Table(allow), Alice, Write, Topic, "orders").Reason);
        Client root = new(Principal.OfUser("root"), "10.0.0.1");
        Assert.Equal(new AclDecision(true, AclReason.SuperUser), Strict.Decide(Table(deny), root, Read, Topic, "orders"));
        Assert.Equal(new AclDecision(true, AclReason.Unprotected), Open.Decide(Table(deny), Alice, Read, Topic, "a"));
        // A rule for another user protects the resource from everyone else.
        Assert.False(Open.Decide(Table(allow with { Principal = "User:bob" }), Alice, Read, Topic, "orders").IsAllowed);
    }

    [Fact]
    public void An_ACL_applies_to_its_host_and_its_type_of_resource()
    {
        AclRule rule = Rule("a", Literal, "User:alice", Read, Allow) with { Host = "10.0.0.1" };
        Assert.True(Strict.Decide(Table(rule), Alice, Read, Topic, "a").IsAllowed);
        Assert.False(Strict.Decide(Table(rule), Alice with { Host = "10.0.0.2" }, Read, Topic, "a").IsAllowed);
        Assert.False(Strict.Decide(Table(rule), Alice, Read, Group, "a").IsAllowed);
    }

    [Fact]
    public void A_list_and_the_bits_of_operations_follow_from_decisions()
    {
        AclTable acls = Table(Rule("a", Prefixed, "User:alice", Read, Allow), Rule("ab", Literal, "User:alice", All, Deny));
        Assert.Equal(["a", "aa"], Strict.Filter(acls, Alice, Describe, Topic, ["a", "aa", "ab", "b"], name => name));
        Assert.Equal((1 << 3) | (1 << 8), Strict.AllowedOperations(acls, Alice, Topic, "a"));
        Client root = new(Principal.OfUser("root"), "10.0.0.1");
        Assert.Equal(
            [3576, 3400, 8096, 0],
            new[] { Topic, Group, Cluster, TransactionalId }.Select(type => Strict.AllowedOperations(acls, root, type, "a")));
    }

    [Fact]
    public void Random_ACLs_decide_as_a_full_scan_does()
    {
        for (int seed = 0; seed < 300; seed++)
        {
            Random random = new(seed);
            List<AclRule> rules = [];
            AclTable acls = AclTable.Empty;
            for (int i = 0; i < 40; i++)
            {
                AclRule rule = Random(random);
                if (rules.Remove(rule))
                {
                    acls = acls.Remove(rule);
                }
                else
                {
                    rules.Add(rule);
                    acls = acls.Add(rule);
                }

                (AclOperation operation, AclResourceType type) = (One(random, Read, Write, Describe), One(random, Topic, Group));
                string name = One(random, "a", "ab", "abc", "b", "*", "*x", "c");
                Client client = new(Principal.OfUser(One(random, "u", "v", "w")), One(random, "h", "i"));
                foreach (Authorizer authorizer in new[] { Strict, Open })
                {
                    bool expected = Look(rules, client, operation, type, name, isOpen: authorizer == Open);
                    Assert.True(expected == authorizer.Decide(acls, client, operation, type, name).IsAllowed, $"seed {seed}, step {i}");
                }

                AclFilter filter = RandomFilter(random);
                Assert.Equal(rules.Where(filter.Matches).ToHashSet(), acls.Select(filter).ToHashSet());
                Assert.Equal(rules.Count, acls.Count);
            }
        }

        static bool Look(List<AclRule> rules, Client client, AclOperation operation, AclResourceType type, string name, bool isOpen)
        {
            AclRule[] covering =
            [
                .. rules.Where(rule => rule.ResourceType == type).Where(rule => rule.PatternType == Prefixed
                    ? name.StartsWith(rule.ResourceName, StringComparison.Ordinal)
                    : rule.ResourceName == name || rule.ResourceName == "*"),
            ];
            if (covering.Length == 0) return isOpen;
            AclRule[] about =
            [
                .. covering.Where(rule => rule.Principal == client.Principal.Text || rule.Principal == "User:*")
                    .Where(rule => rule.Host == client.Host || rule.Host == "*"),
            ];
            if (about.Any(rule => rule.Permission == Deny && (rule.Operation == operation || rule.Operation == All))) return false;
            return about.Any(rule => rule.Permission == Allow
                && (rule.Operation == operation || rule.Operation == All || (operation == Describe && rule.Operation is Read or Write)));
        }
    }

    /// <summary>The file holds answers of Kafka 4.3.1's StandardAuthorizer to random requests under random ACLs.</summary>
    [Fact]
    public void Decisions_equal_those_of_Kafkas_authorizer()
    {
        (AclTable acls, Authorizer authorizer, int asked) = (AclTable.Empty, Strict, 0);
        foreach ((int line, string text) in GoldenFile.Lines("acls").Index())
        {
            string[] parts = text.Split('\t');
            switch (parts[0])
            {
                case "set":
                    (acls, authorizer) = (AclTable.Empty, new Authorizer([Principal.OfUser("root")], parts[1] == "open"));
                    break;
                case "rule":
                    acls = acls.Add(new AclRule(
                        (AclResourceType)int.Parse(parts[1]), parts[2], (AclPatternType)int.Parse(parts[3]), parts[4], parts[5],
                        (AclOperation)int.Parse(parts[6]), (AclPermission)int.Parse(parts[7])));
                    break;
                default:
                    Client client = new(Principal.Parse(parts[1]), parts[2]);
                    AclOperation operation = (AclOperation)int.Parse(parts[3]);
                    AclResourceType type = (AclResourceType)int.Parse(parts[4]);
                    bool isAllowed = parts[0] == "any"
                        ? authorizer.IsAllowedOnAny(acls, client, operation, type)
                        : authorizer.Decide(acls, client, operation, type, parts[5]).IsAllowed;
                    Assert.True(isAllowed == (parts[6] == "1"), $"line {line + 1}: {text}");
                    asked++;
                    break;
            }
        }

        Assert.Equal(3600, asked);
    }

    /// <summary>With 100 times the rules, a new rule may take 5 times the memory. AccessBenchmarks measures the time.</summary>
    [Fact]
    public void Ten_thousand_ACLs_cost_little_more_than_a_hundred()
    {
        AclTable small = Many(100);
        AclTable large = Many(10_000);
        AssertDecidesWithoutAllocating(small);
        AssertDecidesWithoutAllocating(large);
        double memory = (double)Allocated(large) / Allocated(small);
        Assert.True(memory < 5, $"a new rule takes {memory:0.0} times the memory");

        static AclTable Many(int count) => Enumerable.Range(0, count).Aggregate(AclTable.Empty, (table, i) => table.Add(
            Rule($"team{i}", i % 2 == 0 ? Prefixed : Literal, i % 3 == 0 ? "User:alice" : $"User:u{i}", Read, Allow)));

        static void AssertDecidesWithoutAllocating(AclTable acls)
        {
            Open.Decide(acls, Alice, Write, Topic, "team42.orders");
            long before = GC.GetAllocatedBytesForCurrentThread();
            Open.Decide(acls, Alice, Write, Topic, "team42.orders");
            Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
        }

        static long Allocated(AclTable acls)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            acls.Add(Rule("new", Literal, "User:new", Read, Allow));
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    [Theory]
    [InlineData("User:alice", "User", "alice")]
    [InlineData("User:CN=a:b", "User", "CN=a:b")]
    [InlineData("User:", "User", "")]
    public void A_principal_is_a_type_and_a_name(string text, string type, string name)
    {
        Principal principal = Principal.Parse(text);
        Assert.Equal((type, name, text), (principal.Type, principal.Name, principal.ToString()));
    }

    [Fact]
    public void Principals_without_a_type_are_refused()
    {
        Assert.Throws<FormatException>(() => Principal.Parse("alice"));
        Assert.Throws<FormatException>(() => Authorizer.ParseSuperUsers("User:a;b"));
        Assert.Equal(["User:CN=a,O=b", "User:c"], Authorizer.ParseSuperUsers(" User:CN=a,O=b; User:c;").Select(user => user.Text));
    }

    [Theory]
    [InlineData("7F000001", "127.0.0.1")]
    [InlineData("00000000000000000000FFFF7F000001", "127.0.0.1")]
    [InlineData("00000000000000000000000000000001", "0:0:0:0:0:0:0:1")]
    [InlineData("20010DB8000000000000FF0000428329", "2001:db8:0:0:0:ff00:42:8329")]
    public void Addresses_are_written_as_Java_does(string bytes, string text) =>
        Assert.Equal(text, Client.HostOf(Convert.FromHexString(bytes)));

    private static AclTable Table(params AclRule[] rules)
    {
        World world = new();
        if (rules.Length > 0) Assert.All(world.Do(new CreateAcls(rules)).Results, World.Granted);
        return world.Image.Security.Acls;
    }

    private static AclRule Rule(
        string name, AclPatternType pattern, string principal, AclOperation operation, AclPermission permission) =>
        new(Topic, name, pattern, principal, "*", operation, permission);

    private static AclRule Random(Random random) => new(
        One(random, Topic, Group),
        One(random, "a", "ab", "b", "*"),
        One(random, Literal, Prefixed),
        One(random, "User:u", "User:v", "User:*"),
        One(random, "*", "h"),
        One(random, Read, Write, All, Describe),
        One(random, Allow, Allow, Deny));

    private static AclFilter RandomFilter(Random random) => new(
        One(random, AclResourceType.Any, Topic),
        One(random, null, "a", "ab"),
        One(random, AclPatternType.Any, Match, Literal, Prefixed),
        One(random, null, null, "User:u"),
        One(random, null, "h"),
        One(random, AclOperation.Any, Read),
        One(random, AclPermission.Any, Deny));

    private static T One<T>(Random random, params T[] items) => items[random.Next(items.Length)];
}
