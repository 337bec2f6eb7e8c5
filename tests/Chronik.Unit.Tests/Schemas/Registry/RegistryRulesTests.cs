using Chronik.Schemas;
using static Chronik.Unit.Tests.Schemas.Registry.RegistryLog;

namespace Chronik.Unit.Tests.Schemas.Registry;

public sealed class RegistryRulesTests
{
    private readonly RegistryLog _log = new();

    [Fact]
    public void Equal_schemas_share_an_id_within_a_context()
    {
        _log.Register("first", Order("x"));
        string[] subjects = ["a", "a", "b", ":.dev:a"];
        Assert.Equal([2, 2, 2, 1], subjects.Select(subject => _log.Register(subject, Order()).Id));
        Assert.Equal(4, _log.Image.VersionCount);
        Assert.Equal([".", ".dev"], _log.Image.Contexts);
    }

    [Fact]
    public void A_soft_deleted_schema_stays_readable_and_returns_with_its_id()
    {
        _log.Register("a", Order());
        _log.Configure("other", new { alias = "a" });
        Assert.Equal(RegistryErrors.SubjectNotSoftDeleted, CodeOf(() => _log.Delete("a", isPermanent: true)));
        _log.Delete("a");
        Assert.Null(_log.Image.FindLive("a", new SchemaId(1)));
        Assert.NotNull(_log.Image.Find(new SchemaId(1)));
        _log.Register("a", Order());
        Assert.Equal(2, _log.Image.FindLive("other", new SchemaId(1))!.Version);
        Assert.Equal(1, _log.Image.VersionCount);
    }

    [Theory]
    [InlineData("NONE", "a ab abc b bc")]
    [InlineData("BACKWARD", "b bc")]
    [InlineData("BACKWARD_TRANSITIVE", "b")]
    [InlineData("FORWARD", "abc bc")]
    [InlineData("FORWARD_TRANSITIVE", "abc")]
    [InlineData("FULL", "bc")]
    [InlineData("FULL_TRANSITIVE", "")]
    public void The_level_picks_the_directions_and_the_versions(string compatibility, string accepted)
    {
        _log.Configure("", new { compatibility = "NONE" });
        _log.Register(":.dev:s", Order("a", "b"));
        _log.Register(":.dev:s", Order("b", "c"));
        _log.Configure(":.dev:", new { compatibility });
        Assert.Equal(accepted, string.Join(' ', "a ab abc b bc".Split(' ').Where(IsCompatible)));

        bool IsCompatible(string fields) =>
            Compatibility.FindProblems(
                _log.Image, _log.Cache, ":.dev:s", Request(Order([.. fields.Select(name => $"{name}")])), null) is [];
    }

    [Fact]
    public void A_referenced_version_outlives_its_referrers()
    {
        _log.Register("order", Order());
        object[] references = [new { name = "Order", subject = "order", version = -1 }];
        Assert.Equal(1, _log.Register("list", new { schema = """{"type":"array","items":"Order"}""", references }).References[0].Version);
        Assert.Equal(RegistryErrors.Referenced, CodeOf(() => _log.Delete("order")));
        _log.Delete("list");
        _log.Delete("order");
        Assert.Equal(RegistryErrors.Referenced, CodeOf(() => _log.Delete("order", isPermanent: true)));
        _log.Delete("list", isPermanent: true);
        _log.Delete("order", isPermanent: true);
    }

    [Fact]
    public void An_import_keeps_its_numbers_and_overwrites_nothing()
    {
        object import = new { schema = Order(), id = 70, version = 5 };
        Assert.Equal(RegistryErrors.NotPermitted, CodeOf(() => _log.Register("a", import)));
        _log.Write(ModeRules.Set(_log.Image, "a", ModeRules.Import, isForced: false));
        Assert.Equal(5, _log.Register("a", import).Version);
        Assert.Equal(RegistryErrors.NotPermitted, CodeOf(() => _log.Register("a", new { schema = Order("x"), id = 70 })));
        Assert.Equal(RegistryErrors.NotPermitted, CodeOf(() => _log.Register("a", new { schema = Order("x"), id = 9, version = 5 })));
        Assert.Equal(71, _log.Register("b", Order("x")).Id);
    }

    [Fact]
    public void In_read_only_mode_producers_still_get_their_ids()
    {
        _log.Register("a", Order("x"));
        _log.Write(ModeRules.Set(_log.Image, "", "READONLY", isForced: false));
        Assert.Equal(1, _log.Register("a", Order("x")).Id);
        Assert.Equal(RegistryErrors.NotPermitted, CodeOf(() => _log.Register("a", Order())));
        Assert.Equal(RegistryErrors.NotPermitted, CodeOf(() => _log.Delete("a")));
    }

    [Theory]
    [InlineData("AVRO", """{"type":"record","name":"R","fields":[{"name":"old","type":"int"}]}""")]
    [InlineData("JSON", """{"properties":{"old":{}}}""")]
    [InlineData("PROTOBUF", "message M { optional int32 old = 1; }")]
    public void A_reserved_name_is_neither_used_nor_freed(string schemaType, string schema)
    {
        _log.Configure("a", new { validateFields = true });
        Reserve("x");
        Assert.Equal(RegistryErrors.Incompatible, CodeOf(() => Reserve("x, old")));
        Assert.Equal(RegistryErrors.Incompatible, CodeOf(() => Reserve("y")));

        void Reserve(string names)
        {
            Dictionary<string, string> properties = new() { ["confluent:reserved"] = names };
            _log.Register("a", new { schemaType, schema, metadata = new { properties } });
        }
    }

    [Fact]
    public void Metadata_and_rules_are_inherited_and_a_new_group_may_break_compatibility()
    {
        _log.Configure("a", new { compatibilityGroup = "major", overrideMetadata = new { properties = new { team = "shop" } } });
        object ruleSet = new { domainRules = new[] { new { name = "positive", type = "CEL", expr = "true" } } };
        _log.Register("a", new { schema = Order("x"), metadata = new { properties = new { major = "1" } }, ruleSet });
        StoredSchema second = _log.Register("a", Order());
        Assert.Equal("""{"properties":{"major":"1","team":"shop"}}""", second.Content.Metadata);
        Assert.Contains("positive", second.Content.RuleSet);
        Assert.Equal(second, _log.Register("a", Order()));
        Assert.Equal(RegistryErrors.Incompatible, CodeOf(() => _log.Register("a", Order("y"))));
        Assert.Equal(3, _log.Register("a", new { schema = Order("y"), metadata = new { properties = new { major = "2" } } }).Version);
    }
}
