using Chronik.Model;

namespace Chronik.Metadata.Tests;

/// <summary>Errors and texts equal those of Kafka 4.3.1.</summary>
public sealed class SecurityTests
{
    private static readonly AclRule Rule = new(
        AclResourceType.Topic, "t", AclPatternType.Literal, "User:alice", "*", AclOperation.Read, AclPermission.Allow);

    private static readonly ScramCredential Credential = new(new byte[] { 1 }, 4096, new byte[] { 2 }, new byte[] { 3 });

    private readonly World _world = new();

    private SecurityImage Image => _world.Image.Security;

    [Fact]
    public void An_ACL_is_added_once()
    {
        Decision decision = _world.Do(new CreateAcls([Rule, Rule, Rule with { Host = "h" }]));
        Assert.All(decision.Results, World.Granted);
        Assert.Equal([new AclAdded(Rule), new AclAdded(Rule with { Host = "h" })], decision.Records);
        Assert.Empty(_world.Do(new CreateAcls([Rule])).Records);
    }

    [Fact]
    public void ACLs_that_Kafka_refuses_are_refused_with_its_texts_and_the_others_are_added()
    {
        (AclRule Rule, string Text)[] wrong =
        [
            (Rule with { ResourceType = AclResourceType.Any }, "Invalid resourceType ANY"),
            (Rule with { ResourceType = (AclResourceType)99 }, "Invalid resourceType UNKNOWN"),
            (Rule with { PatternType = AclPatternType.Match }, "Invalid patternType MATCH"),
            (Rule with { Operation = AclOperation.Any }, "Invalid operation ANY"),
            (Rule with { Permission = AclPermission.Unknown }, "Invalid permissionType UNKNOWN"),
            (Rule with { ResourceName = "" }, "Invalid empty resource name"),
            (Rule with { ResourceType = AclResourceType.Cluster }, "The only valid name for the CLUSTER resource is kafka-cluster"),
            (Rule with { Principal = "alice" }, "Could not parse principal from `alice` (no colon is present"),
        ];
        Decision decision = _world.Do(new CreateAcls([.. wrong.Select(item => item.Rule), Rule]));
        foreach ((ItemResult result, (AclRule _, string text)) in decision.Results.Zip(wrong))
            World.Refused(result, KafkaError.InvalidRequest, text);
        Assert.Equal([new AclAdded(Rule)], decision.Records);
    }

    [Fact]
    public void Each_filter_deletes_only_ACLs_that_earlier_filters_left()
    {
        AclRule prefixed = Rule with { ResourceName = "t", PatternType = AclPatternType.Prefixed };
        AclRule all = Rule with { ResourceName = "*", Permission = AclPermission.Deny };
        AclRule other = Rule with { ResourceName = "x" };
        _world.Do(new CreateAcls([Rule, prefixed, all, other]));
        Decision decision = _world.Do(new DeleteAcls(
        [
            new AclFilter(AclResourceType.Topic, "t"),
            new AclFilter(AclResourceType.Topic, "t", AclPatternType.Match),
            new AclFilter(PatternType: AclPatternType.Unknown),
            new AclFilter(Operation: (AclOperation)99),
        ]));
        AclsDeleted[] results = [.. decision.Results.Cast<AclsDeleted>()];
        Assert.Equal([Rule, prefixed], results[0].Rules);
        Assert.Equal([all], results[1].Rules);
        World.Refused(results[2], KafkaError.InvalidRequest, "Unknown patternFilter.");
        World.Refused(results[3], KafkaError.InvalidRequest, "Unknown entryFilter.");
        Assert.Equal([other], Image.Acls.Select(new AclFilter()));
    }

    [Fact]
    public void One_request_changes_no_more_than_10000_ACLs()
    {
        AclRule[] many = [.. Enumerable.Range(0, 10_001).Select(i => Rule with { ResourceName = $"t{i}" })];
        Assert.All(
            _world.Do(new CreateAcls(many)).Results, result => World.Refused(result, KafkaError.PolicyViolation, "excessively large"));
        Assert.Equal(0, Image.Acls.Count);
        Assert.All(_world.Do(new CreateAcls(many[..10_000])).Results, World.Granted);
        Assert.All(_world.Do(new CreateAcls(many[10_000..])).Results, World.Granted);
        World.Refused(
            _world.Do(new DeleteAcls([new AclFilter()])).Results.Single(), KafkaError.InvalidRequest, "Cannot remove more than 10000 acls");
        Assert.Equal(10_001, Image.Acls.Count);
    }

    [Fact]
    public void A_user_has_a_credential_for_each_mechanism()
    {
        ScramUser weak = new("u", ScramMechanism.Sha256);
        ScramUser strong = new("u", ScramMechanism.Sha512);
        Assert.Equal(new UserResult(KafkaError.None, null, "u"), Alter((weak, Credential)).Single());
        World.Granted(Alter((strong, Credential)).Single());
        World.Granted(Alter((weak, null)).Single());
        Assert.Equal([strong], Image.Credentials.Keys);
        World.Refused(Alter((weak, null)).Single(), KafkaError.ResourceNotFound, "user credential that does not exist");
    }

    [Fact]
    public void Credentials_that_Kafka_refuses_are_refused_with_its_texts()
    {
        ScramUser user = new("u", ScramMechanism.Sha256);
        World.Refused(
            Alter((user, Credential), (user with { Mechanism = ScramMechanism.Sha512 }, Credential)).Single(),
            KafkaError.DuplicateResource, "A user credential cannot be altered twice in the same request");
        World.Refused(
            Alter((user with { Name = "" }, Credential)).Single(), KafkaError.UnacceptableCredential, "Username must not be empty");
        World.Refused(
            Alter((user with { Mechanism = (ScramMechanism)3 }, Credential)).Single(),
            KafkaError.UnsupportedSaslMechanism, "Unknown SCRAM mechanism");
        World.Refused(
            Alter((user, Credential with { Iterations = 4095 })).Single(), KafkaError.UnacceptableCredential, "Too few iterations");
        World.Refused(
            Alter((user, Credential with { Iterations = 16385 })).Single(), KafkaError.UnacceptableCredential, "Too many iterations");
        Assert.Empty(Image.Credentials);
    }

    [Fact]
    public void A_quota_changes_wholly_or_not_at_all()
    {
        (string, string?) user = ("user", "u");
        World.Granted(Limit(Entry(QuotaKeys.ProducerByteRate, 100, user, ("client-id", null))));
        Assert.Equal(100, Image.Quotas[new QuotaEntity("u", QuotaEntity.Default)][QuotaKeys.ProducerByteRate]);
        World.Granted(Limit(Entry(QuotaKeys.ProducerByteRate, null, user, ("client-id", null))));
        Assert.Empty(Image.Quotas);
        QuotaAlteration half = new([new("user", "u")], [new(QuotaKeys.ProducerByteRate, 1), new("nonsense", 1)]);
        World.Refused(Limit(half), KafkaError.InvalidRequest, "Invalid configuration key nonsense");
        Assert.Empty(Image.Quotas);
        Decision tried = _world.Do(new AlterQuotas([Entry(QuotaKeys.ProducerByteRate, 1, user)], ValidateOnly: true));
        World.Granted(tried.Results.Single());
        Assert.Empty(tried.Records);
    }

    [Fact]
    public void Quotas_that_Kafka_refuses_are_refused_with_its_texts()
    {
        (string, string?) user = ("user", "u");
        Refused(Entry(QuotaKeys.ProducerByteRate, 0, user), "Quota producer_byte_rate must be greater than 0");
        Refused(Entry(QuotaKeys.ProducerByteRate, double.NaN, user), "must be greater than 0");
        Refused(Entry(QuotaKeys.ProducerByteRate, 1.5, user), "producer_byte_rate cannot be a fractional value.");
        Refused(Entry(QuotaKeys.ProducerByteRate, 1e30, user), "too large for a LONG");
        Refused(Entry(QuotaKeys.ConnectionCreationRate, 1, user), "Invalid configuration key connection_creation_rate");
        Refused(Entry(QuotaKeys.ProducerByteRate, 1, ("ip", "10.0.0.1")), "Invalid configuration key producer_byte_rate");
        Refused(Entry(QuotaKeys.ConnectionCreationRate, 1e10, ("ip", "10.0.0.1")), "too large for an INT");
        Refused(Entry(QuotaKeys.ConnectionCreationRate, 1, ("ip", "some host")), "some host is not a valid IP");
        Refused(Entry(QuotaKeys.ConnectionCreationRate, 1, ("ip", "::1"), user), "IP entity should not be combined");
        Refused(Entry(QuotaKeys.ProducerByteRate, 1), "Invalid empty client quota entity");
        Refused(Entry(QuotaKeys.ProducerByteRate, 1, ("user", "")), "Empty user not supported");
        Refused(Entry(QuotaKeys.ProducerByteRate, 1, ("planet", "x")), "Unhandled client quota entity type: planet");
        Refused(Entry(QuotaKeys.ProducerByteRate, 1, user, user), "duplicate entity entry user");
        QuotaAlteration once = Entry(QuotaKeys.ProducerByteRate, 1, user);
        World.Refused(_world.Do(new AlterQuotas([once, once])).Results[1], KafkaError.InvalidRequest, "Ignoring duplicate entity");

        void Refused(QuotaAlteration entry, string text) => World.Refused(Limit(entry), KafkaError.InvalidRequest, text);
    }

    [Fact]
    public void A_filter_selects_quotas_as_Kafka_does()
    {
        QuotaEntity[] all = [new("u"), new("u", "c"), new("", "c"), new(null, "c"), new(null, null, "10.0.0.1")];
        QuotaFilterPart user = new("user", QuotaMatchType.Exact, "u");
        QuotaFilterPart anyClient = new("client-id", QuotaMatchType.Specified);
        Assert.Equal(all, Select(isStrict: false));
        Assert.Empty(Select(isStrict: true));
        Assert.Equal([all[0], all[1]], Select(false, user));
        Assert.Equal([all[0]], Select(true, user));
        Assert.Equal([all[1]], Select(true, user, anyClient));
        Assert.Equal([all[2]], Select(false, new QuotaFilterPart("user", QuotaMatchType.Default)));
        Assert.Equal([all[1], all[2], all[3]], Select(false, anyClient));

        Refused("more than once", user, user);
        Refused("MATCH_TYPE_EXACT, but set match string to null", user with { Name = null });
        Refused("MATCH_TYPE_SPECIFIED, but also specified", anyClient with { Name = "c" });
        Refused("Unknown match type 7", user with { Match = (QuotaMatchType)7 });
        Refused("IP filter component should not be used", user, new QuotaFilterPart("ip", QuotaMatchType.Default));
        Assert.Equal(KafkaError.UnsupportedVersion, new QuotaFilter([user with { Type = "planet" }], false).Refusal?.Error);

        IEnumerable<QuotaEntity> Select(bool isStrict, params QuotaFilterPart[] parts)
        {
            QuotaFilter filter = new(parts, isStrict);
            Assert.Null(filter.Refusal);
            return all.Where(filter.Matches);
        }

        static void Refused(string text, params QuotaFilterPart[] parts) =>
            World.Refused(new QuotaFilter(parts, false).Refusal!, KafkaError.InvalidRequest, text);
    }

    [Fact]
    public void Owners_and_renewers_extend_a_token_and_end_it()
    {
        DelegationToken token = new("User:alice", "User:bob", ["User:carol"], 0, 1000, 100);
        World.Granted(_world.Do(new CreateToken("id", token)).Results.Single());
        World.Refused(Extend("id", "User:bob", 0, 10), KafkaError.DelegationTokenOwnerMismatch);
        World.Refused(Extend("other", "User:alice", 0, 10), KafkaError.DelegationTokenNotFound);
        World.Refused(Extend("id", "User:alice", 101, 10), KafkaError.DelegationTokenExpired);
        Assert.Equal(300, Extend("id", "User:carol", 100, 200).ExpiresMs);
        Assert.Equal(1000, Extend("id", "User:alice", 100, long.MaxValue).ExpiresMs);
        Assert.Equal(1000, Image.Tokens["id"].ExpiresMs);
        Assert.Empty(_world.Do(new RemoveExpiredTokens(1000)).Records);
        Assert.Equal([new TokenChanged("id", null)], _world.Do(new RemoveExpiredTokens(1001)).Records);
        _world.Do(new CreateToken("id", token));
        World.Refused(Extend("id", "User:bob", 101, -1), KafkaError.DelegationTokenOwnerMismatch);
        Assert.Equal(101, Extend("id", "User:alice", 101, -1).ExpiresMs); // It has expired, and is deleted nevertheless.
        Assert.Empty(Image.Tokens);
        ItemResult refused = _world.Do(new CreateToken("id", token with { Renewers = ["Group:x"] })).Results.Single();
        World.Refused(refused, KafkaError.InvalidPrincipalType, "Group:x");
        refused = _world.Do(new CreateToken("id", token with { Owner = "Process:self" })).Results.Single();
        World.Refused(refused, KafkaError.InvalidPrincipalType, "Process:self");

        TokenResult Extend(string id, string principal, long nowMs, long forMs) =>
            (TokenResult)_world.Do(new ExtendToken(id, principal, nowMs, forMs)).Results.Single();
    }

    [Fact]
    public void A_restatement_replaces_all_earlier_security_records()
    {
        _world.Do(new CreateAcls([Rule with { ResourceName = "b" }, Rule, Rule with { Principal = "User:*" }]));
        Alter((new("u", ScramMechanism.Sha512), Credential), (new("a", ScramMechanism.Sha256), Credential));
        Limit(Entry(QuotaKeys.RequestPercentage, 12.5, ("user", null)));
        _world.Do(new CreateToken("id", new DelegationToken("User:alice", "User:bob", ["User:carol"], 1, 3, 2)));

        World other = new();
        other.Do(new CreateAcls([Rule with { ResourceName = "gone" }]));
        MetadataImage again = other.Image;
        IReadOnlyList<MetadataRecord> records = _world.Image.ToRecords();
        foreach (MetadataRecord record in records) again = again.Apply(MetadataRecordCodec.Read(MetadataRecordCodec.ToBytes(record)));
        Assert.Equal(Bytes(records), Bytes(again.ToRecords()));
        SecurityImage image = again.Security;
        Assert.Equal((3, 2, 1, 1), (image.Acls.Count, image.Credentials.Count, image.Quotas.Count, image.Tokens.Count));

        static IEnumerable<string> Bytes(IEnumerable<MetadataRecord> records) =>
            records.Select(record => Convert.ToHexString(MetadataRecordCodec.ToBytes(record)));
    }

    [Fact]
    public void The_format_of_the_records_never_changes()
    {
        Assert.Equal("1000" + "04" + "0274" + "06" + "14557365723A616C696365" + "022A" + "06" + "06", Hex(new AclAdded(Rule)));
        Assert.Equal(
            "1200" + "0275" + "02" + "8040" + "0201" + "0202" + "0203", Hex(new ScramChanged(new("u", ScramMechanism.Sha256), Credential)));
        Assert.Equal("1300" + "0275" + "00" + "01" + "026B" + "02" + "3FF8000000000000", Hex(new QuotaChanged(new("u", ""), "k", 1.5)));
        Assert.Equal(
            "1400" + "0269" + "026F" + "0272" + "02" + "0277" + "02" + "06" + "04",
            Hex(new TokenChanged("i", new DelegationToken("o", "r", ["w"], 1, 3, 2))));

        static string Hex(MetadataRecord record) => Convert.ToHexString(MetadataRecordCodec.ToBytes(record));
    }

    private IReadOnlyList<ItemResult> Alter(params (ScramUser User, ScramCredential? Credential)[] changes) =>
        _world.Do(new AlterCredentials([.. changes.Select(change => new CredentialChange(change.User, change.Credential))])).Results;

    private ItemResult Limit(QuotaAlteration entry) => _world.Do(new AlterQuotas([entry])).Results.Single();

    private static QuotaAlteration Entry(string key, double? value, params (string Type, string? Name)[] entity) =>
        new([.. entity.Select(part => new QuotaEntityPart(part.Type, part.Name))], [new QuotaChange(key, value)]);
}
