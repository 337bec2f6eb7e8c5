using System.Net;
using BenchmarkDotNet.Attributes;
using Chronik.Metadata;
using Chronik.Security;

namespace Chronik.Benchmarks;

/// <summary>
/// One decision about a topic, as each produce request needs it, among rules for other topics and users. With 100 times the rules it should
/// take less than 5 times as long.
/// </summary>
public class AccessBenchmarks
{
    private readonly Authorizer _authorizer = new([]);
    private readonly Security.Client _client = new(new Principal("User", "u1"), IPAddress.Loopback.ToString());
    private AclTable _acls = AclTable.Empty;

    [Params(100, 10_000)]
    public int Rules { get; set; }

    [GlobalSetup]
    public void AddRules()
    {
        _acls = _acls.Add(Rule("bench", "User:u1"));
        for (int i = 0; i < Rules; i++) _acls = _acls.Add(Rule($"other-{i}", $"User:u{i % 100}"));
    }

    [Benchmark]
    public bool Decision() => _authorizer.Decide(_acls, _client, AclOperation.Write, AclResourceType.Topic, "bench").IsAllowed;

    private static AclRule Rule(string topic, string principal) => new(
        AclResourceType.Topic, topic, AclPatternType.Literal, principal, AclRule.AnyName, AclOperation.All, AclPermission.Allow);
}
