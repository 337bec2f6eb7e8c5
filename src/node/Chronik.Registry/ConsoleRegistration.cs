using Chronik.Metadata;
using Chronik.Schemas;

namespace Chronik.Registry;

/// <summary>Registers a schema for a user of the console. It can also only check the schema, which Confluent's API cannot.</summary>
internal static class ConsoleRegistration
{
    /// <returns>A change without records if the subject has this schema already.</returns>
    public static async Task<RegistryChange<StoredSchema>> RunAsync(RegistryCall call, string subject, SchemaContent content, bool isDry)
    {
        SchemaRequest request = call.Complete(new SchemaRequest(content));
        RegistryChange<StoredSchema>? decided = null;

        // The first decision only checks the schema. The second one is written.
        await call.ReadAsync(image => Decide(image).Answer.Id).ConfigureAwait(false);
        if (!isDry) await call.ChangeAsync(Decide, SubjectsApi.AuditLineOf).ConfigureAwait(false);
        return decided!;

        RegistryChange<StoredSchema> Decide(RegistryImage image)
        {
            string resolved = call.Resolve(image, subject, AclOperation.Write);
            decided = Registration.Register(image, call.Cache, resolved, request);
            return decided;
        }
    }
}
