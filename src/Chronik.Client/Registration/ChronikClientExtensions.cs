using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chronik.Client;

/// <summary>Adds a client to an application's services.</summary>
public static class ChronikClientExtensions
{
    /// <summary>
    /// Adds <see cref="IChronikClient"/> as a singleton, with a health check, metrics and traces. Its options are read when the host
    /// starts: from the configuration section with this name, then from the connection string, then from <paramref name="configure"/>.
    /// Each login reads User and Password from the configuration again, unless code has set them.
    /// </summary>
    /// <param name="builder">The application.</param>
    /// <param name="name">Names the connection string and the section. For several clusters, it is also the key of the service.</param>
    /// <param name="configure">Changes the options.</param>
    public static ChronikClientBuilder AddChronikClient(
        this IHostApplicationBuilder builder, string name, Action<ChronikClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Services.AddChronikClient(name, configure);
    }

    /// <inheritdoc cref="AddChronikClient(IHostApplicationBuilder, string, Action{ChronikClientOptions})"/>
    public static ChronikClientBuilder AddChronikClient(
        this IServiceCollection services, string name, Action<ChronikClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ClientRegistration registration = ClientRegistration.GetOrAdd(services, name);
        if (configure is not null) registration.Changes.Add(configure);
        return new ChronikClientBuilder(services, registration);
    }
}
