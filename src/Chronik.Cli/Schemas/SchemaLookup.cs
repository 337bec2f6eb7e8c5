using Chronik.Clients;
using Chronik.Schemas;

namespace Chronik.Cli;

/// <summary>Gets the schemas of records for <c>consume</c>. It looks for the registry only when a record seems to name a schema.</summary>
internal sealed class SchemaLookup(Session session, RegistryOption option) : IDisposable
{
    /// <summary>Other binary records may each look like another id, and must not cost a request each.</summary>
    private const int MissesMax = 100;

    private RegistryClient? _registry;
    private int _misses;
    private bool _hasGivenUp;

    /// <summary>Blocks, because a record cannot be held across an await.</summary>
    public NamedSchema? Find(SchemaId id) => _hasGivenUp || id == default ? null : Task.Run(() => FindAsync(id)).GetAwaiter().GetResult();

    public void Dispose() => _registry?.Dispose();

    private async Task<NamedSchema?> FindAsync(SchemaId id)
    {
        try
        {
            _registry ??= await option.FindAsync(session);
            if (_registry is not null) return await _registry.ParseAsync(id.Guid is null ? $"schemas/ids/{id}" : $"schemas/guids/{id}");
            _hasGivenUp = true;
        }
        catch (RegistryRefusal refusal) when (refusal.Code is RegistryErrors.SchemaNotFound or RegistryErrors.Forbidden)
        {
            if (++_misses == MissesMax) GiveUp($"the registry lacks {MissesMax} of their ids");
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            GiveUp(e.Message);
        }

        return null;
    }

    private void GiveUp(string reason)
    {
        _hasGivenUp = true;
        session.Note($"records with further schemas are not decoded: {reason}");
    }
}
