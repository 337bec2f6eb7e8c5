namespace Chronik.Applications;

/// <summary>Something that an application does. Each turn checks its own result, and throws if that is wrong.</summary>
internal interface ILoad : IDisposable
{
    Task<Dictionary<string, double>> RunAsync(Turn turn);
}
