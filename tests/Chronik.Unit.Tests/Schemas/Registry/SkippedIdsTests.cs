using static Chronik.Unit.Tests.Schemas.Registry.RegistryLog;

namespace Chronik.Unit.Tests.Schemas.Registry;

/// <summary>After a recovery, new schemas do not get the ids of lost ones.</summary>
public sealed class SkippedIdsTests
{
    private readonly RegistryLog _log = new();

    [Fact]
    public void Ids_jump_once_for_each_recovery_also_above_an_imported_one()
    {
        _log.WriteSchema("old", 1, new { id = 50_000, schema = Order("old") });
        _log.Skip(1_000);
        Assert.Equal(51_001, _log.Register("a", Order("a")).Id);
        Assert.Equal(51_002, _log.Register("b", Order("b")).Id);
        _log.Skip(2_000);
        _log.Delete("b");
        _log.Delete("b", isPermanent: true);
        _log.CompactAndRestart();
        Assert.Equal(52_003, _log.Register("c", Order("c")).Id);
    }

    [Fact]
    public void Ids_jump_in_each_context_although_all_records_are_lost()
    {
        _log.Skip(2_000);
        Assert.Equal(2_001, _log.Register("a", Order("a")).Id);
        Assert.Equal(2_001, _log.Register(":.shop:b", Order("b")).Id);
    }
}
