// The files in the nginx image, which are its default pages and a minimal equivalent of its default configuration.

import type { ShellFiles } from '../../shell/index.js'
import { osRelease } from '../os-release.js'
import type { ProgramContext } from '../stand-in-program-interface.js'
import { welcomePage } from '../web/default-pages.js'
import { mediaTypes } from '../web/mime.js'

export const mainConfigFile = '/etc/nginx/nginx.conf'

const mainConfig = `user nginx;
worker_processes auto;
events { worker_connections 1024; }
http {
  include /etc/nginx/mime.types;
  default_type application/octet-stream;
  include /etc/nginx/conf.d/*.conf;
}
`

const defaultSiteConfig = (port: number): string => `server {
  listen ${port};
  server_name localhost;
  location / {
    root /usr/share/nginx/html;
    index index.html index.htm;
  }
  error_page 500 502 503 504 /50x.html;
  location = /50x.html {
    root /usr/share/nginx/html;
  }
}
`

const mimeTypesConfig = `types {\n${Object.entries(mediaTypes)
  .map(([type, extensions]) => `  ${type} ${extensions};\n`)
  .join('')}}\n`

const errorPage = `<!DOCTYPE html>
<html>
<head><title>Error</title></head>
<body><h1>An error occurred.</h1><p>The page you are looking for is unavailable at the moment.</p></body>
</html>
`

export const imageFiles = (container: Pick<ProgramContext, 'image' | 'pod'>): ShellFiles => ({
  ...osRelease('debian', ''),
  [mainConfigFile]: mainConfig,
  '/etc/nginx/mime.types': mimeTypesConfig,
  '/etc/nginx/conf.d/default.conf': defaultSiteConfig(container.image.includes('unprivileged') ? 8080 : 80),
  '/usr/share/nginx/html/index.html': welcomePage(container, 'nginx'),
  '/usr/share/nginx/html/50x.html': errorPage
})
