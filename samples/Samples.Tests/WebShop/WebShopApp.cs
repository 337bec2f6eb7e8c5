using Chronik.Client;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using WebShop;

namespace Samples.Tests;

/// <summary>An instance of the WebShop sample, in the test's process.</summary>
internal sealed class WebShopApp(string servers, string databaseFile) : WebApplicationFactory<ShopDb>
{
    /// <summary>Waits until this instance has all prices that were sent so far.</summary>
    public Task CatchUpAsync() =>
        Services.GetRequiredService<IBroadcasts>().CatchUpAsync("shop-prices").WaitAsync(TimeSpan.FromSeconds(90));

    // A pool would keep the file open, and Windows could not delete it.
    protected override void ConfigureWebHost(IWebHostBuilder builder) => builder
        .ConfigureAppConfiguration(settings => settings.AddInMemoryCollection(
            [new("ConnectionStrings:chronik", servers), new("ConnectionStrings:shop", $"Data Source={databaseFile};Pooling=false")]))
        .ConfigureLogging(logging => logging.SetMinimumLevel(LogLevel.Warning));
}
